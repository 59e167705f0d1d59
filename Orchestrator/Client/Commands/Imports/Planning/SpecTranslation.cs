using System.Text.Json;
using System.Text.Json.Nodes;
using Orchestrator.Client.Commands.Services;
using Orchestrator.Core.Images;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Commands.Imports.Planning;

/// <summary>Translates a Docker Swarm service spec for swarmnet, and reports each difference. <c>state.Old</c> is the
/// Docker swarm, and <c>state.New</c> is the swarmnet cluster.</summary>
internal sealed class SpecTranslation(ImportState state, OldService service, List<ImportFinding> findings)
{
    public static string OnHosts(IReadOnlyList<string> hosts) =>
        hosts is [var host] ? $"node.hostname=={host}" : $"node.hostname in ({string.Join(", ", hosts)})";

    /// <returns>a spec that refers to networks by name; its secrets and configs still have Swarm's ids</returns>
    public ServiceSpecDto Translate(DataPlanner data)
    {
        var spec = ServiceClient.SpecFrom(service.Original); // Swarm's JSON spec, as it was before the import began
        var task = spec.TaskTemplate!;
        foreach (var field in DroppedFields(service.Original, ServiceClient.ToJson(spec), ""))
            Warn(ImportRisks.Setting, $"swarmnet has no setting {field}");
        var labels = (spec.Labels ?? ImmutableDictionary<string, string>.Empty).ToDictionary();
        spec.Labels = labels;
        spec.Networks = null;
        task.Networks = [.. service.Networks.Select(WithNetworkName)];
        task.Placement ??= new();
        task.Placement.Constraints = [.. TranslateConstraints(task.Placement.Constraints ?? [], data)];
        if (task.LogDriver is null && state.Old.LogDriver is { Name.Length: > 0 } driver)
        {
            task.LogDriver = driver;
            Note($"it gets the swarm's default log driver, {driver.Name}, as its own setting");
        }
        if (spec.EndpointSpec?.Ports is { } ports)
            spec.EndpointSpec.Ports = [.. ports.Select(KeepAssignedPort)];
        if (task.ContainerSpec?.Image is { } image && !ImageName.IsImmutable(image))
        {
            labels.TryAdd(ServiceOptions.Pull.Label, "missing");
            Note($"image {image} has no digest, so nodes keep the version that they have" + ImageAdvice(image));
        }
        if (ServiceOptions.VolumeFailover.Read(state.New.Swarm.Spec.Labels) && data.HostsOf(service).Count > 0
            && labels.TryAdd(ServiceOptions.VolumeFailover.Label, "false"))
            Note("it waits for its volumes, although the cluster's default is to fail over without them");
        ReportMounts(spec);
        return spec;
    }

    /// <summary>The JSON paths of the non-empty fields that were lost because swarmnet's API types lack them.</summary>
    private static IEnumerable<string> DroppedFields(JsonNode? original, JsonNode? kept, string path) => original switch
    {
        JsonObject { Count: > 0 } fields => fields.SelectMany(field => DroppedFields(
            field.Value, (kept as JsonObject)?[field.Key], path.Length == 0 ? field.Key : $"{path}.{field.Key}")),
        JsonArray items => items.SelectMany(
            (item, at) => DroppedFields(item, (kept as JsonArray)?.ElementAtOrDefault(at), path)).Distinct(),
        // Docker marks a config that only the runtime reads with "Runtime": {}, so this empty object is a setting.
        JsonObject when kept is null && path.EndsWith(".Runtime", StringComparison.Ordinal) => [path],
        JsonValue value when kept is null && value.GetValueKind() != JsonValueKind.False
            && value.ToString() is not ("" or "0") => [path],
        _ => [],
    };

    private NetworkAttachmentDto WithNetworkName(NetworkAttachmentDto attachment)
    {
        if (state.Old.Network(attachment.Target) is { } network)
            return attachment with { Target = network.Name };
        findings.Block(service.Subject, $"its network {attachment.Target} no longer exists");
        return attachment;
    }

    private IEnumerable<string> TranslateConstraints(IReadOnlyList<string> texts, DataPlanner data)
    {
        foreach (var text in texts)
        {
            var constraint = SwarmConstraint.Parse(text);
            if (constraint?.Is("node.id") == true)
            {
                if (TranslateNodeId(text, constraint) is { } translated)
                    yield return translated;
                continue;
            }
            var differing = state.Old.Nodes.Where(node => constraint is not null && DiffersOn(constraint, node))
                .Select(NameSearch.NameOf).ToList();
            if (differing.Count > 0)
                Warn(ImportRisks.Placement, $"the constraint {text} selects other nodes in swarmnet, where it has the "
                    + $"opposite result on {ImportState.Join(differing)}");
            yield return text;
        }
        if (!data.NeedsConstraint(service))
            yield break;
        var hostConstraint = OnHosts(data.HostsOf(service));
        Note($"it gets the constraint {hostConstraint}, because it has data there that swarmnet cannot bind");
        yield return hostConstraint;
    }

    /// <summary>Whether a role or hostname constraint has the opposite result on the host's swarmnet node.</summary>
    private bool DiffersOn(SwarmConstraint constraint, NodeDto node) => state.NewNode(node.Id) is { } newNode
        && (constraint.Is("node.role") || constraint.Is("node.hostname"))
        && constraint.Allows(node) != constraint.Allows(newNode);

    private string? TranslateNodeId(string text, SwarmConstraint constraint)
    {
        if (state.HostOf(constraint.Value.ToLowerInvariant()) is { } host)
        {
            var translated = $"node.hostname{(constraint.IsEqual ? "==" : "!=")}{host}";
            Note($"the constraint {text} becomes {translated}; change it in your Compose file too");
            return translated;
        }
        if (constraint.IsEqual)
            findings.Block(service.Subject, $"the constraint {text} names a host that is not in swarmnet");
        else
            Note($"the constraint {text} is omitted, because that host is not in swarmnet");
        return null;
    }

    private PortConfigDto KeepAssignedPort(PortConfigDto port)
    {
        if (port.PublishedPort != 0 || port.PublishMode == "host")
            return port;
        var chosen = service.Current.Endpoint.Ports?.FirstOrDefault(live =>
            live.TargetPort == port.TargetPort && live.Protocol == (port.Protocol ?? "tcp") && IsChosenBySwarm(live));
        if (chosen is null)
            return port;
        Note($"it keeps port {chosen.PublishedPort}, which Swarm chose for target port {port.TargetPort}");
        return port with { PublishedPort = chosen.PublishedPort };
    }

    /// <summary>Whether the running service has this routing mesh port although its spec does not list it.</summary>
    private bool IsChosenBySwarm(PortConfigDto live) => live.PublishMode != "host" && service.Spec.EndpointSpec!.Ports!
        .All(specified => (specified.PublishedPort, specified.Protocol) != (live.PublishedPort, live.Protocol));

    private string ImageAdvice(string image) => state.New.Images.GetValueOrDefault(image) switch
    {
        null or [] => "; no swarmnet node has it, so it must be in a registry",
        var hosts when state.New.Engines.Reachable.Except(hosts).Any() =>
            $"; it is only on {ImportState.Join(hosts)}: if it was built there, run swarmnet image push {image}",
        _ => "",
    };

    /// <summary>Warns that new tasks lose the data of anonymous (per-task) volumes, such as image VOLUMEs.</summary>
    private void ReportMounts(ServiceSpecDto spec)
    {
        var mounts = spec.Mounts().ToList();
        var imageVolumes = state.New.Engines.Containers.Where(container => container.ServiceId == service.Id)
            .SelectMany(container => container.Volumes)
            .Where(mount => IsAnonymousName(mount.Source) && mounts.TrueForAll(other => other.Source != mount.Source));
        var anonymous = TaskStorage.Of(service, state.New).Where(storage => storage.Kind == StorageKind.Anonymous);
        var targets = anonymous.Select(storage => storage.Mount).Concat(imageVolumes).Select(mount => mount.Target);
        foreach (var target in targets.Distinct())
            if (state.Old.TaskHistoryLimit is 0 or 1 && service.Record is null) // no record: its import has not begun
                findings.Block(service.Subject, $"{target} is a volume of one task, and Swarm would delete "
                    + "it with the stopped container: run docker swarm update --task-history-limit 5 first");
            else
                Warn(ImportRisks.AnonymousVolume, $"{target} is a volume of one task, so the new tasks start with it "
                    + "empty; its data stays with the stopped container");
        var unreachable = state.Old.RunningOf(service).Select(task => task.NodeId!).Where(id => !state.IsReachable(id));
        if (ImportState.Join(unreachable.Select(state.Old.NodeName)) is { Length: > 0 } nodes)
            Warn(ImportRisks.AnonymousVolume, $"swarmnet cannot see its containers on {nodes}: if its image has a "
                + "VOLUME, the new tasks start with it empty");
        ReportBindMounts(mounts);
    }

    private static bool IsAnonymousName(string? volume) =>
        volume is { Length: 64 } && volume.All(char.IsAsciiHexDigitLower); // as Docker generates it

    private void ReportBindMounts(List<MountDto> mounts)
    {
        var paths = mounts.Where(mount => mount.Type is null or "bind").Select(mount => mount.Source ?? "").ToList();
        if (paths.RemoveAll(path => path.EndsWith("/docker.sock", StringComparison.Ordinal)) > 0)
            Note("through the Docker socket it sees swarmnet's services, and no longer Swarm's");
        if (paths.Count > 0)
            Note($"bind mounts are not copied, and must exist on its nodes: {ImportState.Join(paths)}");
    }

    private void Note(string text) => findings.Note(service.Subject, text);

    private void Warn(string risk, string text) => findings.Warn(risk, service.Subject, text);
}
