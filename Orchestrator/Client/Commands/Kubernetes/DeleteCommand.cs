using Orchestrator.Client.Commands.Access;
using Orchestrator.Client.Commands.Stacks;
using Orchestrator.Client.Commands.Volumes;
using Orchestrator.Client.Specs;
using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Commands.Kubernetes;

/// <summary>
/// Like <c>kubectl delete</c>. An applied object, one that <c>apply</c> has created, is identified by its origin label,
/// <c>Kind/name</c>. The command makes a plan for each existing namespace, deploys the plans, and reports each object.
/// </summary>
internal static class DeleteCommand
{
    private const string IgnoreMissing = "--ignore-not-found";

    /// <summary>A namespace stays in use briefly after the last task of a removed service has stopped.</summary>
    private const int MaxNamespaceAttempts = 10;

    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(500);

    public static CliCommand Build() => new(
        "delete", "Delete Kubernetes objects by name or from manifests. Volumes are kept.", RunAsync)
    {
        Examples = ["swarmnet delete deployment web", "swarmnet delete --ignore-not-found -f manifests/"],
        Usage = "[KIND NAME... | KIND/NAME...]",
        MaxArguments = CliCommand.Unlimited,
        Flags =
        [
            .. KubectlFlags.Create(), Flag.Switch(IgnoreMissing, "Do not fail if an object does not exist"),
            .. StackImages.Flags(defaultValue: ImageFlags.Changed),
        ],
    };

    private static async Task<int> RunAsync(Invocation cli, CancellationToken ct)
    {
        var dryRunSuffix = KubectlFlags.DryRunSuffix(cli);
        var names = KubeName.Parse(cli.Arguments);
        var hasFiles = cli.Has(KubectlFlags.Files);
        if (hasFiles ? cli.Arguments.Count > 0 : names.Count == 0)
            throw CliException.Usage(
                "specify the objects either by kind and name, or with -f", null, "See: swarmnet delete --help");
        var manifests = !hasFiles ? [] : ManifestFiles.Read(
            cli, new InputFiles(cli.Context, cli.List(KubectlFlags.Files)), cli.IsOn(KubectlFlags.Recursive));
        var targets = await TargetNamespaces.ReadAsync(cli, ct);
        var groups = hasFiles
            ? AppliedNamespace.Group(cli, targets.Current, manifests)
                .SelectMany(group => group, (group, obj) => (Ns: group.Key, Name: KubeName.Of(obj)))
            : names.Select(name => (Ns: name.Kind == KubeKind.Namespace ? name.Name : targets.Current, Name: name));
        var deletions = new List<Deletion>();
        foreach (var group in groups.Distinct().GroupBy(pair => pair.Ns, pair => pair.Name))
            deletions.Add(await PlanAsync(targets, group.Key, [.. group], onlyApplied: hasFiles, ct));
        await AppliedNamespace.DeployAsync(
            [.. deletions.Select(deletion => deletion.Plan).OfType<AppliedNamespace>()], dryRunSuffix is not null, ct);
        return await FinishAllAsync(cli, targets, deletions, dryRunSuffix, ct);
    }

    private static async Task<int> FinishAllAsync(
        Invocation cli, TargetNamespaces targets, List<Deletion> deletions, string? dryRunSuffix, CancellationToken ct)
    {
        var exitCode = ExitCode.Ok;
        foreach (var deletion in deletions)
            foreach (var name in deletion.Requested.OrderBy(name => name.Kind == KubeKind.Namespace)) // namespaces last
                try
                {
                    await FinishAsync(cli, targets, deletion, name, dryRunSuffix, ct);
                }
                catch (CliException e) when (e.ExitCode != ExitCode.Unreachable)
                {
                    await cli.Out.FlushAsync(ct);
                    (deletion.NamespaceExists ? targets.In(deletion.Ns) : cli).Hints.Apply(e).WriteTo(cli.Error);
                    exitCode = exitCode == ExitCode.Ok ? e.ExitCode : exitCode;
                }
        return exitCode;
    }

    /// <param name="onlyApplied">true with -f, because manifests do not say which stack they were deployed as</param>
    private static async Task<Deletion> PlanAsync(
        TargetNamespaces targets, string ns, IReadOnlyList<KubeName> requested, bool onlyApplied, CancellationToken ct)
    {
        if (!targets.Exists(ns))
            return new Deletion(ns, requested, Existing: [], Plan: null);
        var state = await targets.ReadStateAsync(ns, isDefined: false, ct); // no manifest creates the namespace
        var origins = AppliedNamespace.OriginsIn(state);
        var applied = requested.Where(name => origins.Contains(name.Origin)).ToList();
        // Other objects are found by the name that "get" shows, not by their name in a manifest. Several stacks can use
        // the same manifest, so repeating the command would otherwise delete the next stack's object.
        var notApplied = onlyApplied ? [] : requested.Except(applied).ToList();
        var workloads = state.Services.Select(service => new KubeWorkload(service))
            .Where(workload => notApplied.Contains(workload.Name)).ToList();
        var kubeServices = state.Names.Where(kubeService => notApplied.Contains(NameOf(kubeService))).ToList();
        var plan = await AppliedNamespace.PreviewDeleteAsync(
            targets, ns, state, [.. applied.Select(name => name.Origin)], ct);
        plan.AlsoRemove([.. workloads.Select(workload => workload.Service)], kubeServices);
        return new Deletion(ns, requested, Existing:
        [
            .. applied, .. workloads.Select(workload => workload.Name), .. kubeServices.Select(NameOf),
            .. requested.Where(name => name.Kind == KubeKind.Namespace),
        ], plan);

        static KubeName NameOf(ServiceNameDto kubeService) => new(KubeKind.Service, kubeService.Spec.Name!);
    }

    /// <summary>Reports one object. Also deletes a workload's pod or a namespace, which plans do not cover.</summary>
    private static async Task FinishAsync(
        Invocation cli, TargetNamespaces targets, Deletion deletion, KubeName name, string? dryRunSuffix,
        CancellationToken ct)
    {
        var isFound = deletion.Existing.Contains(name);
        if (!isFound && name.Kind == KubeKind.Pod && deletion.NamespaceExists && !cli.Has(KubectlFlags.Files))
            isFound = await PodDeletion.TryAsync(targets.In(deletion.Ns), name, dryRunSuffix is not null, ct);
        var dataNote = name.Kind == KubeKind.Claim && deletion.NamespaceExists
            ? await KeptVolumeNoteAsync(targets.In(deletion.Ns), name, isFound, ct)
            : null;
        if (!isFound && !cli.IsOn(IgnoreMissing))
            throw name.NotFound(dataNote ?? HintFor(name, deletion.Plan?.State ?? new StackState()));
        if (isFound && name.Kind == KubeKind.Namespace && dryRunSuffix is null)
            await RemoveNamespaceAsync(targets, name.Name, ct);
        if (isFound)
            cli.Out.WriteLine($"{name.Kind.Qualified} \"{name.Name}\" deleted{dryRunSuffix}");
        await cli.Out.FlushAsync(ct);
        if (dataNote is not null)
            cli.Error.WriteLine(targets.In(deletion.Ns).Hints.Apply(dataNote));
        else if (isFound && name.Kind == KubeKind.PersistentVolume)
            cli.Error.WriteLine($"No data of {name} was deleted.");
    }

    private static async Task<string?> KeptVolumeNoteAsync(
        Invocation cli, KubeName claim, bool isFound, CancellationToken ct)
    {
        if ((await cli.Api.ListVolumesAsync(null, ct)).Any(volume => volume.Name == claim.Name))
            return $"The data of {claim} is kept in volume {claim.Name}, and a new claim of that name gets it again. "
                + $"To delete the data: swarmnet volume rm {claim.Name}";
        if (!isFound)
            return null;
        return $"No data of {claim} was deleted, and there is no volume {claim.Name}. List the volumes with "
            + "swarmnet volume ls, and delete their data with swarmnet volume rm.";
    }

    private static string? HintFor(KubeName name, StackState state)
    {
        var stack = state.Services.Select(obj => obj.Spec.Labels).Concat(state.Names.Select(obj => obj.Spec.Labels))
            .Concat(state.Secrets.Concat(state.Configs).Select(obj => obj.Spec.Labels))
            .Where(labels => StackNames.OriginOf(labels) == name.Origin).Select(StackNames.Of).FirstOrDefault();
        if (stack is not null)
            return $"It was not applied, but stack {stack} has it. Deploy that stack without it and with --prune, or "
                + $"run: swarmnet stack rm {stack}";
        if (name.Kind == KubeKind.Service && state.Services.Any(service => service.Spec.Name == name.Name))
            return $"To remove the swarmnet service of that name with its tasks: swarmnet service rm {name.Name}";
        return name.Kind == KubeKind.Pod ? "List the pods: swarmnet get pods" : null;
    }

    /// <summary>Unlike kubectl, this deletes nothing that the command does not name.</summary>
    private static async Task RemoveNamespaceAsync(TargetNamespaces targets, string name, CancellationToken ct)
    {
        var cli = targets.In(name);
        if (name != TargetNamespaces.Default)
            await NamespaceNetworks.RemoveUnusedAsync(cli, TextWriter.Null, ct);
        var attempts = 0;
        var conflicts = 0;
        await new Poller(cli.Context.Clock, RetryDelay, cli.Error.WriteLine).UntilAsync(async () =>
        {
            try
            {
                attempts++;
                await cli.Api.RemoveNamespaceAsync(name, ct);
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

    private sealed record Deletion(
        string Ns, IReadOnlyList<KubeName> Requested, IReadOnlyList<KubeName> Existing, AppliedNamespace? Plan)
    {
        public bool NamespaceExists => Plan is not null;
    }
}
