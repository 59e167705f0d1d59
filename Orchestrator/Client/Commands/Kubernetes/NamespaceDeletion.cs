using Orchestrator.Client.Commands.Access;
using Orchestrator.Client.Commands.Stacks;
using Orchestrator.Client.Commands.Volumes;
using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Commands.Kubernetes;

/// <summary>The objects that a <c>delete</c> names in one namespace. An applied object, one that <c>apply</c> has
/// created, is identified by its origin label, <c>Kind/name</c>.</summary>
internal sealed class NamespaceDeletion(Invocation cli, TargetNamespaces targets, string ns, List<KubeName> requested)
{
    /// <summary>A namespace stays in use briefly after the last task of a removed service has stopped.</summary>
    private const int MaxNamespaceAttempts = 10;

    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(500);

    private NamespaceObjectsDto _state = new();
    private List<KubeName> _found = [];

    public bool NamespaceExists { get; } = targets.Exists(ns);

    private Invocation NamespaceCli => targets.In(ns);

    private bool IsDryRun => KubectlFlags.DryRunSuffix(cli) is not null;

    /// <summary>With -f, only applied objects are deleted: manifests do not say which stack they became.</summary>
    private bool OnlyApplied => cli.Has(KubectlFlags.Files);

    public AppliedNamespace Plan()
    {
        _state = targets.ObjectsIn(ns, isDefined: false); // no manifest creates the namespace
        var origins = AppliedNamespace.OriginsIn(_state);
        var applied = requested.FindAll(name => origins.Contains(name.Origin));
        // Other objects need their swarmnet name, such as shop_web. Several stacks may have the name web in their
        // manifests, so repeating the command would otherwise delete the next stack's object.
        var others = OnlyApplied ? [] : requested.Except(applied).ToList();
        var workloads = _state.Services.Select(service => new KubeWorkload(service))
            .Where(workload => others.Contains(workload.Name)).ToList();
        var kubeServices = _state.ServiceNames.Where(kubeService => others.Contains(NameOf(kubeService))).ToList();
        _found = [.. applied, .. workloads.Select(workload => workload.Name), .. kubeServices.Select(NameOf)];
        _found.AddRange(requested.Where(name => name.Kind == KubeKind.Namespace));
        var plan = AppliedNamespace.ForDelete(targets, ns, _state, [.. applied.Select(name => name.Origin)]);
        plan.AlsoRemove(workloads.Select(workload => workload.Service), kubeServices);
        return plan;

        static KubeName NameOf(ServiceNameDto kubeService) => new(KubeKind.Service, kubeService.Spec.Name!);
    }

    /// <summary>Deletes the pods and the namespace, which the plan does not cover, and reports each object.</summary>
    /// <returns>the exit code of each failure</returns>
    public async Task<List<int>> FinishAsync(CancellationToken ct)
    {
        var failures = new List<int>();
        foreach (var name in requested.OrderBy(name => name.Kind == KubeKind.Namespace)) // the namespace last
            try
            {
                await ReportAsync(name, isDeleted: await DeleteAsync(name, ct), ct);
            }
            catch (CliException e) when (e.ExitCode != ExitCode.Unreachable)
            {
                await cli.Out.FlushAsync(ct);
                (NamespaceExists ? NamespaceCli : cli).Hints.Apply(e).WriteTo(cli.Error);
                failures.Add(e.ExitCode);
            }
        return failures;
    }

    /// <returns>whether the object existed</returns>
    private async Task<bool> DeleteAsync(KubeName name, CancellationToken ct)
    {
        if (!_found.Contains(name))
            return name.Kind == KubeKind.Pod && NamespaceExists && !OnlyApplied
                && await PodDeletion.TryAsync(NamespaceCli, name, IsDryRun, ct);
        if (name.Kind == KubeKind.Namespace && !IsDryRun)
            await RemoveNamespaceAsync(ct);
        return true;
    }

    private async Task ReportAsync(KubeName name, bool isDeleted, CancellationToken ct)
    {
        var isClaim = name.Kind == KubeKind.Claim && NamespaceExists;
        var dataNote = isClaim ? await KeptVolumeNoteAsync(name, isDeleted, ct) : null;
        if (isDeleted)
            cli.Out.WriteLine($"{name.Kind.Qualified} \"{name.Name}\" deleted{KubectlFlags.DryRunSuffix(cli)}");
        else if (!cli.IsOn(KubectlFlags.IgnoreMissing))
            throw name.NotFound(dataNote ?? HintFor(name));
        await cli.Out.FlushAsync(ct);
        if (dataNote is not null)
            cli.Error.WriteLine(NamespaceCli.Hints.Apply(dataNote));
        if (isDeleted && name.Kind == KubeKind.PersistentVolume)
            cli.Error.WriteLine($"No data of {name} was deleted.");
    }

    private async Task<string?> KeptVolumeNoteAsync(KubeName claim, bool isDeleted, CancellationToken ct)
    {
        if ((await NamespaceCli.Api.ListVolumesAsync(null, ct)).Any(volume => volume.Name == claim.Name))
            return $"The data of {claim} is kept in volume {claim.Name}, and a new claim of that name gets it again. "
                + $"To delete the data: swarmnet volume rm {claim.Name}";
        if (!isDeleted)
            return null;
        return $"No data of {claim} was deleted, and there is no volume {claim.Name}. List the volumes with "
            + "swarmnet volume ls, and delete their data with swarmnet volume rm.";
    }

    private string? HintFor(KubeName name)
    {
        var stack = AppliedNamespace.LabelsIn(_state)
            .Where(labels => StackNames.OriginOf(labels) == name.Origin).Select(StackNames.Of).FirstOrDefault();
        if (stack is not null)
            return $"It was not applied, but stack {stack} has it. Deploy that stack without it and with --prune, or "
                + $"run: swarmnet stack rm {stack}";
        if (name.Kind == KubeKind.Service && _state.Services.Any(service => service.Spec.Name == name.Name))
            return $"To remove the swarmnet service of that name with its tasks: swarmnet service rm {name.Name}";
        return name.Kind == KubeKind.Pod ? "List the pods: swarmnet get pods" : null;
    }

    /// <summary>Unlike kubectl, this deletes nothing that the command does not name.</summary>
    private async Task RemoveNamespaceAsync(CancellationToken ct)
    {
        if (ns != TargetNamespaces.Default)
            await NamespaceNetworks.RemoveUnusedAsync(NamespaceCli, TextWriter.Null, ct);
        var attempts = 0;
        var conflicts = 0;
        await new Poller(cli.Context.Clock, RetryDelay, NamespaceCli.Error.WriteLine).UntilAsync(async () =>
        {
            try
            {
                attempts++;
                await NamespaceCli.Api.RemoveNamespaceAsync(ns, ct);
                return true;
            }
            catch (CliException e) when (e.ExitCode == ExitCode.NotFound && attempts > 1)
            {
                return true; // an earlier attempt succeeded, but its response was lost
            }
            catch (CliException e) when (e.Code == ErrorCodes.InUse && ++conflicts < MaxNamespaceAttempts)
            {
                return false;
            }
        }, ct);
    }
}
