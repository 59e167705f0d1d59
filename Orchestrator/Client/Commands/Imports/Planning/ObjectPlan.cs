using System.Net;
using Orchestrator.Client.Commands.Stacks;

namespace Orchestrator.Client.Commands.Imports.Planning;

internal sealed record NodeLabelStep(NodeDto Node, IReadOnlyDictionary<string, string> Added);

/// <summary>The node labels, networks, configs and secrets to copy from Docker Swarm (<c>Old</c>) to swarmnet
/// (<c>New</c>), with notes, warnings and blockers for the user. Copying them stops no task.</summary>
internal sealed class ObjectPlan
{
    /// <summary>Marks a Swarm node that a rollback has paused.</summary>
    public const string PausedLabel = "com.swarmnet.import.paused";

    /// <summary>Added by Swarm's allocator, and therefore not copied.</summary>
    private const string NetworkIdOption = "com.docker.network.driver.overlay.vxlanid_list";

    private readonly ImportState _state;
    private readonly HashSet<string> _usedSecrets;

    /// <param name="units">the stacks and other services to import; null imports all, even unused objects</param>
    public ObjectPlan(ImportState state, IReadOnlyList<string>? units)
    {
        _state = state;
        var old = state.Old;
        var services = state.ServicesOf((units ?? state.Units).Where(unit => !state.IsMoved(unit)).ToList());
        var networks = services.SelectMany(service => service.Networks)
            .Select(attachment => old.Network(attachment.Target)?.Name).ToList();
        var configs = services.SelectMany(service => service.Spec.ConfigNames()).ToList();
        var secrets = services.SelectMany(service => service.Spec.SecretNames()).ToList();
        // Jobs are not imported, so their secrets may be skipped.
        _usedSecrets = [.. services.Where(service => !old.IsJob(service)).SelectMany(item => item.Spec.SecretNames())];

        foreach (var node in old.Nodes.OrderBy(NameSearch.NameOf, StringComparer.Ordinal))
            AddLabels(node);
        foreach (var network in old.Networks.OrderBy(network => network.Name, StringComparer.Ordinal))
            if (IsUserDefined(network) && IsSelected(networks.Contains(network.Name), network.Labels))
                AddNetwork(network);
        foreach (var config in Selected(old.Configs, configs))
            AddConfig(config);
        foreach (var secret in Selected(old.Secrets, secrets))
            AddSecret(secret);
        // Networks with fixed subnets come first, so that no automatic subnet takes their range.
        Networks = [.. Networks.OrderBy(network => network.Ipam is null)];

        // An unused object is imported with its stack. If it has no stack, only a full import includes it.
        bool IsSelected(bool isUsed, IReadOnlyDictionary<string, string>? labels) => isUsed
            || (StackNames.Of(labels) is { } stack ? IsToImport(stack) : units is null);

        bool IsToImport(string stack) => (units is null || units.Contains(stack)) && !state.IsMoved(stack);

        IEnumerable<TaskFileDto> Selected(IEnumerable<TaskFileDto> files, List<string> used) => files
            .Where(file => IsSelected(used.Contains(file.Spec.Name!), file.Spec.Labels))
            .OrderBy(file => file.Spec.Name, StringComparer.Ordinal);
    }

    public List<NodeLabelStep> Labels { get; } = [];

    public List<NetworkCreateDto> Networks { get; } = [];

    public List<TaskFileSpecDto> Configs { get; } = [];

    /// <summary>The secrets to create. Their data is not included.</summary>
    public List<TaskFileDto> Secrets { get; } = [];

    public List<ImportFinding> Findings { get; } = [];

    public bool IsUsed(TaskFileDto secret) => _usedSecrets.Contains(secret.Spec.Name!);

    /// <summary>Whether the user must supply the secret's data in a file. It cannot be read from a task, which sees
    /// only the expanded template or the value from the secret driver.</summary>
    public static bool NeedsFile(TaskFileDto secret) =>
        secret.Spec.Templating?.Name is { Length: > 0 } || secret.Spec.Driver?.Name is { Length: > 0 };

    private static bool IsUserDefined(NetworkDto network) =>
        network is { Scope: "swarm", Ingress: false, Name: not ("host" or "bridge" or "none") };

    /// <summary>Adds the labels that the same host lacks in swarmnet, and reports the other differences.</summary>
    private void AddLabels(NodeDto node)
    {
        var subject = $"node {NameSearch.NameOf(node)}";
        var labels = (node.Spec.Labels ?? ImmutableDictionary<string, string>.Empty).ToDictionary();
        var isPausedByRollback = labels.Remove(PausedLabel);
        if (_state.NewNode(node.Id) is not { } found)
        {
            Findings.Note(subject, "it is not a swarmnet node" + (labels.Count == 0 ? ""
                : $", so its labels are not copied: {TextFormat.Labels(labels)}"));
            return;
        }
        if (_state.OldNode(found.Description.Hostname!) != node)
            return; // a stale node of a host that has since rejoined the swarm
        if (node.Spec.Availability != found.Spec.Availability && !isPausedByRollback)
            Findings.Note(subject, $"its availability is {node.Spec.Availability} in Swarm, and stays "
                + $"{found.Spec.Availability} in swarmnet");
        if (node.Spec.Role != found.Spec.Role)
            Findings.Note(subject, $"it is a {node.Spec.Role} in Swarm, and stays a {found.Spec.Role} in swarmnet");
        foreach (var (name, value) in found.Spec.Labels ?? ImmutableDictionary<string, string>.Empty)
            if (labels.Remove(name, out var desired) && desired != value)
                WarnExisting(subject, $"its label {name} is {desired} in Swarm, and stays {value} in swarmnet");
        if (labels.Count > 0)
            Labels.Add(new(found, labels));
    }

    private void AddNetwork(NetworkDto network)
    {
        var subject = $"network {network.Name}";
        if (_state.New.Networks.FirstOrDefault(x => x.Name == network.Name && x.Scope == "swarm") is { } found)
        {
            if ((found.Driver, found.Internal, StackNames.Of(found.Labels))
                != (network.Driver, network.Internal, StackNames.Of(network.Labels)))
                WarnExisting(subject, "swarmnet's network of that name is used, although its driver, internal flag or "
                    + "stack differs");
            return;
        }
        var isOverlay = network.Driver == "overlay";
        if (!isOverlay) // Docker refuses a second local network with the same subnet or parent interface
            Findings.Warn(ImportRisks.Setting, subject, "each engine gets a second "
                + $"{network.Driver} network, which it refuses while Swarm's has the same subnet or parent there");
        else if (network.Ipam.Driver is not (null or "" or "default"))
            Findings.Block(subject, $"swarmnet has no IPAM driver {network.Ipam.Driver}: create a "
                + "network of that name in swarmnet first");
        Networks.Add(new NetworkCreateDto
        {
            Name = network.Name, Driver = network.Driver, Scope = "swarm", Internal = network.Internal,
            Attachable = network.Attachable, Labels = network.Labels,
            EnableIpv6 = isOverlay && network.EnableIpv6 ? true : null,
            Ipam = isOverlay ? IpamOf(subject, network) : null,
            ConfigFrom = network.ConfigFrom.Network is { Length: > 0 } ? network.ConfigFrom : null,
            Options = network.Options?.Where(option => option.Key != NetworkIdOption).ToDictionary(),
        });
    }

    /// <summary>Returns null if the subnet was allocated automatically. Only the network spec that is embedded in a
    /// task shows whether the user chose the subnet.</summary>
    private IpamDto? IpamOf(string subject, NetworkDto network)
    {
        var pools = network.Ipam.Config ?? [];
        var stored = _state.Old.Tasks.Concat(_state.Old.Attachments).SelectMany(task => task.NetworksAttachments ?? [])
            .FirstOrDefault(x => x.Network.Id == network.Id)?.Network;
        var isChosenByUser = stored?.Spec.IpamOptions?.Configs?.Any(pool => pool.Subnet is { Length: > 0 }) == true;
        if (!isChosenByUser)
        {
            if (pools.Count > 0)
                Findings.Note(subject, $"it gets an automatic subnet instead of {pools[0].Subnet}" + (stored is null
                    ? "; no task shows whether you chose that one, so create the network yourself if you did" : ""));
            return null;
        }
        foreach (var other in _state.New.Networks.Where(other => other.Scope == "swarm"))
            if (pools.FirstOrDefault(pool => (other.Ipam.Config ?? []).Any(known => Overlap(known, pool))) is { } taken)
                Findings.Block(subject, $"its subnet {taken.Subnet} overlaps swarmnet's network "
                    + $"{other.Name}: create {network.Name} in swarmnet with another subnet first");
        return new IpamDto { Driver = "default", Config = pools };

        static bool Overlap(IpamPoolDto first, IpamPoolDto second) =>
            IPNetwork.TryParse(first.Subnet, out var x) && IPNetwork.TryParse(second.Subnet, out var y)
            && (x.Contains(y.BaseAddress) || y.Contains(x.BaseAddress));
    }

    private void AddConfig(TaskFileDto config)
    {
        if (_state.New.Configs.FirstOrDefault(other => other.Spec.Name == config.Spec.Name) is not { } found)
            Configs.Add(config.Spec);
        else if (!(found.Spec.Data ?? default).Span.SequenceEqual((config.Spec.Data ?? default).Span))
            WarnExisting($"config {config.Spec.Name}", "swarmnet's config of that name is used, although its content "
                + "differs");
    }

    private void AddSecret(TaskFileDto secret)
    {
        var subject = $"secret {secret.Spec.Name}";
        if (_state.New.Secrets.FirstOrDefault(other => other.Spec.Name == secret.Spec.Name) is not { } found)
        {
            Secrets.Add(secret);
            if (secret.Spec.Driver?.Name is { Length: > 0 } driver)
                Findings.Warn(ImportRisks.Setting, subject,
                    $"the content of a file replaces the secret driver {driver}");
            else if (NeedsFile(secret))
                Findings.Note(subject, "it is a template, which only a file can supply");
        }
        else if (found.CreatedAt < secret.CreatedAt)
            WarnExisting(subject, "swarmnet's secret of that name is used, although it is older than Swarm's");
        else
            Findings.Note(subject, "swarmnet's secret of that name is used");
    }

    private void WarnExisting(string subject, string text) => Findings.Warn(ImportRisks.Existing, subject, text);
}
