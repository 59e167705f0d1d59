using System.CommandLine;
using Orchestrator.Client.Commands.Scheduling;
using Orchestrator.Client.Commands.Secrets;
using Orchestrator.Client.Commands.Services;
using Orchestrator.Client.Convergence;
using Orchestrator.Client.Rendering;
using Orchestrator.Client.Specs;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Commands.Kubernetes;

internal static class RolloutCommands
{
    private const string ToRevision = "--to-revision";

    public static CliCommand BuildStatus() => ForNamedWorkloads(
        "rollout status", "Wait until all pods of a workload are up to date and ready.", StatusAsync,
        ["swarmnet rollout status deployment/web", "swarmnet rollout status --timeout 5m statefulset db"],
        Flag.Text("--timeout", "Maximum time to wait (0: no limit); exit code 6 on timeout", "duration"));

    public static CliCommand BuildUndo() => ForNamedWorkloads(
        "rollout undo", "Restore an earlier pod template of a workload. Replicas, ports and domains stay as they are.",
        UndoAsync, ["swarmnet rollout undo deployment/web", "swarmnet rollout undo --to-revision 3 deployment web"],
        Flag.Text(ToRevision, "Revision from swarmnet rollout history (default: the previous one)", "number"));

    public static CliCommand BuildRestart() => new(
        "rollout restart", "Replace all pods of a workload through a rolling update.",
        (cli, ct) => ForEachWorkloadAsync(cli, workload => RestartAsync(cli, workload, ct), acceptsKind: true, ct))
    {
        Examples = ["swarmnet rollout restart deployment/web", "swarmnet rollout restart -n shop deployment"],
        Usage = ArgumentSyntax.AtLeast(1, "KIND [NAME...] | KIND/NAME..."),
    };

    public static CliCommand BuildHistory() => ForNamedWorkloads(
        "rollout history", "List the stored revisions of a workload and the changes in each.", HistoryAsync,
        ["swarmnet rollout history deployment/web"], SpecChanges.ShowValuesFlag);

    private static CliCommand ForNamedWorkloads(
        string path, string summary, Func<Invocation, KubeWorkload, CancellationToken, Task<int>> act,
        string[] examples, params Option[] flags) => new(
        path, summary, (cli, ct) => ForEachWorkloadAsync(cli, item => act(cli, item, ct), acceptsKind: false, ct))
    {
        Examples = examples, Usage = ArgumentSyntax.AtLeast(1, "KIND NAME... | KIND/NAME..."), Flags = flags,
    };

    /// <summary>Finds all workloads first, so that a misspelt name changes nothing.</summary>
    /// <param name="acceptsKind">a kind without a name selects all its workloads</param>
    private static async Task<int> ForEachWorkloadAsync(
        Invocation cli, Func<KubeWorkload, Task<int>> act, bool acceptsKind, CancellationToken ct)
    {
        var names = KubeName.Parse(cli.Arguments);
        if (names.Count == 0 && !acceptsKind)
            throw CliException.Usage("a name must follow the kind", null, $"Write it like {cli.Arguments[0]}/web.");
        var kinds = names.Count > 0
            ? names.Select(name => name.Kind).ToList()
            : cli.Arguments[0].Split(',').Select(KubeKind.Parse).ToList();
        if (kinds.Find(kind => kind.Name is not ("Deployment" or "StatefulSet" or "DaemonSet")) is { } other)
            throw CliException.Usage($"{other.Plural} have no rollouts: use a deployment, statefulset or daemonset");
        var services = await cli.Api.ListServicesAsync(null, withStatus: false, ct);
        var allOfKinds = services.Select(service => new KubeWorkload(service))
            .Where(item => kinds.Contains(item.Name.Kind)).OrderBy(item => item.Name.Name, StringComparer.Ordinal);
        var named = names.Select(name => KubeWorkload.Find(services, name)).Distinct();
        var workloads = names.Count > 0 ? named.ToList() : allOfKinds.ToList();
        if (workloads.Count == 0)
            cli.Error.WriteLine("No resources found");
        foreach (var workload in workloads)
        {
            var exitCode = await act(workload);
            if (exitCode != ExitCode.Ok)
                return exitCode;
        }
        return ExitCode.Ok;
    }

    private static async Task<int> StatusAsync(Invocation cli, KubeWorkload workload, CancellationToken ct)
    {
        var timeout = ConvergenceOptions.Timeout(cli);
        var watcher = new ConvergenceWatcher(cli, ProgressPrinter.For(cli.Context));
        var exitCode = await watcher.WatchAsync(
            workload.Service.Id, isRollback: false, timeout == TimeSpan.Zero ? null : timeout, ct);
        if (exitCode != ExitCode.Ok)
            return exitCode;
        var name = $"{workload.Name.Kind.Singular} \"{workload.Name.Name}\"";
        // The watcher also returns when an update pauses after its canaries.
        if (watcher.LastSeen is { UpdateState: "paused" } paused)
            throw new CliException(ExitCode.NotConverged, $"the rollout of {name} is paused: {paused.UpdateMessage}");
        var pending = await PodDeletion.PendingAsync(cli, [workload], ct);
        var outdated = pending.Count(task => task.ServiceId == workload.Service.Id);
        if (outdated > 0)
            throw new CliException(
                ExitCode.NotConverged,
                $"{name} has the update strategy OnDelete, and {DecisionText.Count(outdated, "pod")} with an old "
                + "template", null, $"Delete them one by one, or run: swarmnet rollout restart {workload.Name}");
        cli.Out.WriteLine($"{name} successfully rolled out");
        await cli.Out.FlushAsync(ct);
        return ExitCode.Ok;
    }

    /// <summary>Sends an update, because a rollback would also restore replicas, ports and domains.</summary>
    private static async Task<int> UndoAsync(Invocation cli, KubeWorkload workload, CancellationToken ct)
    {
        var service = workload.Service;
        var earlier = cli.Count(ToRevision) is > 0 and var number
            ? await cli.Api.GetRevisionSpecAsync(service.Id, number, ct) ?? throw new CliException(
                ExitCode.NotFound, $"{workload.Name} has no stored revision {Numbers.Text(number)}", null,
                $"See: swarmnet rollout history {workload.Name}")
            : await PreviousAsync(cli, service, ct)
                ?? throw new CliException(ExitCode.Failed, $"{workload.Name} has no earlier pod template");
        var isSame = HaveSameTemplate(earlier, service.Spec);
        if (!isSame)
        {
            var spec = FileIds.Fill(
                WithPodTemplateOf(earlier, service.Spec),
                await CurrentIdsAsync(cli, SecretOrConfigClient.Secret, [.. earlier.SecretNames()], ct),
                await CurrentIdsAsync(cli, SecretOrConfigClient.Config, [.. earlier.ConfigNames()], ct));
            await ServiceUpdateCalls.UpdateAsync(cli, service with { Spec = spec }, rollback: false, auth: null, ct);
        }
        cli.Out.WriteLine(isSame
            ? $"{workload.Name} skipped rollback (current template already matches that revision)"
            : $"{workload.Name} rolled back");
        return ExitCode.Ok;
    }

    /// <summary>Secret or config IDs by name. A revision's own IDs may be outdated after a rotation.</summary>
    private static async Task<Dictionary<string, string>> CurrentIdsAsync(
        Invocation cli, ArgumentKind kind, List<string> names, CancellationToken ct)
    {
        var files = names.Count == 0 ? [] : await cli.Api.ListFilesAsync(kind, null, ct);
        return names.ToDictionary(name => name, name => files.FirstOrDefault(file => file.Spec.Name == name)?.Id
            ?? throw new CliException(
                ExitCode.NotFound, $"that revision uses {kind.Name} {name}, which no longer exists", null,
                $"Create it again, or choose another revision with {ToRevision}."), StringComparer.Ordinal);
    }

    /// <summary>Skips revisions that changed only the replicas, ports, domains, or secret and config IDs.</summary>
    private static async Task<ServiceSpecDto?> PreviousAsync(Invocation cli, ServiceDto service, CancellationToken ct)
    {
        if (service.PreviousSpec is { } previous && !HaveSameTemplate(previous, service.Spec))
            return previous;
        foreach (var revision in (await cli.Api.ListRevisionsAsync(service.Id, ct)).Reverse().Skip(1))
            if (await cli.Api.GetRevisionSpecAsync(service.Id, revision.Number, ct) is { } spec
                && !HaveSameTemplate(spec, service.Spec))
                return spec;
        return null;
    }

    private static bool HaveSameTemplate(ServiceSpecDto earlier, ServiceSpecDto current) =>
        SpecMerge.AreSame(
            WithoutIds(WithPodTemplateOf(earlier, current)), WithoutIds(WithPodTemplateOf(current, current)));

    private static ServiceSpecDto WithoutIds(ServiceSpecDto spec) => FileIds.Fill(
        spec, spec.SecretNames().ToDictionary(name => name, _ => "", StringComparer.Ordinal),
        spec.ConfigNames().ToDictionary(name => name, _ => "", StringComparer.Ordinal));

    private static ServiceSpecDto WithPodTemplateOf(ServiceSpecDto earlier, ServiceSpecDto current) =>
        SpecMerge.WithLabelsOf(earlier, current, IsPodLabel) with
        {
            // An update without a pod would keep the stored one.
            TaskTemplate = earlier.TaskTemplate! with { Pod = earlier.TaskTemplate.Pod ?? new PodDto() },
        };

    private static bool IsPodLabel(string label) => label == StackLabels.Image || label == ServiceOptions.Pull.Label
        || ServiceOptions.Find(label) is { ReplacesTasks: true };

    private static async Task<int> RestartAsync(Invocation cli, KubeWorkload workload, CancellationToken ct)
    {
        var spec = workload.Service.Spec;
        var image = spec.Container().Image;
        spec.Task().ForceUpdate++;
        // Users restart a workload to get a tag's new image. A digest from the manifest is kept.
        if (spec.Labels?.GetValueOrDefault(StackLabels.Image) is { } written
            && written == ImagePinning.StripDigest(image) && written != image && !ImageFlags.MayBePreloaded(spec))
            await ImagePinning.PinAsync(cli, spec, isExplicit: false, auth: null, image, ct, isOptional: true);
        await ServiceUpdateCalls.UpdateAsync(cli, workload.Service, rollback: false, auth: null, ct);
        cli.Out.WriteLine($"{workload.Name} restarted");
        return ExitCode.Ok;
    }

    private static async Task<int> HistoryAsync(Invocation cli, KubeWorkload workload, CancellationToken ct)
    {
        var table = new TextTable("REVISION", "CHANGE-CAUSE");
        var showsValues = cli.IsOn(SpecChanges.ShowValues);
        foreach (var revision in await cli.Api.ListRevisionsAsync(workload.Service.Id, ct, showsValues))
        {
            var changes = (revision.Changes ?? []).Where(change => change.Field != $"Labels.{StackLabels.Image}");
            var cause = string.Join("; ", SpecChanges.Lines([.. changes]));
            table.Add(Numbers.Text(revision.Number), cause.Length > 0 ? cause : KubeRow.None);
        }
        cli.Out.WriteLine(workload.Name);
        table.WriteTo(cli.Out);
        return ExitCode.Ok;
    }
}
