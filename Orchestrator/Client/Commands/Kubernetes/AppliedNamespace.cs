using Orchestrator.Client.Commands.Secrets;
using Orchestrator.Client.Commands.Stacks;
using Orchestrator.Client.Kubernetes;
using Orchestrator.Client.Stacks;
using Orchestrator.Client.Stacks.Reading;

namespace Orchestrator.Client.Commands.Kubernetes;

/// <summary>The part of an <c>apply</c> or <c>delete</c> in one namespace, checked but not yet sent.</summary>
internal sealed class AppliedNamespace
{
    private readonly Dictionary<string, StoredObject> _stored;

    private AppliedNamespace(StackState state)
    {
        State = state;
        _stored = StoredObject.In(state).ToDictionary(one => one.Origin, StringComparer.Ordinal);
    }

    public StackState State { get; }

    public required NamespaceStep Step { get; init; }

    /// <summary>By origin, the configs that store the given objects.</summary>
    public required IReadOnlyDictionary<string, TaskFileSpecDto> Records { get; init; }

    /// <summary>The origins of the stored objects that are deleted, or whose services are gone.</summary>
    public required IReadOnlySet<string> Forgotten { get; init; }

    /// <summary>Whether a claim of this namespace depends on a given PersistentVolume.</summary>
    private Func<Manifest, bool> Uses { get; init; } = _ => false;

    /// <summary>
    /// Sorts objects into namespaces. One that belongs to no namespace in Kubernetes, such as a PersistentVolume, goes
    /// to the namespaces of the others, where it is translated with them. Skipped Helm hooks go nowhere.
    /// </summary>
    public static ILookup<string, Manifest> Group(Invocation run, string current, IReadOnlyList<Manifest> manifests)
    {
        manifests = [.. manifests.Where(one => !IsSkippedHook(one))];
        var own = manifests.Where(one => !KubeKind.Of(one).IsClusterWide).ToList();
        if (run.Globals.Namespace is { } flag && own.Find(one => NamespaceOf(one) != flag) is { } other)
            throw CliException.Usage(
                $"{KubeName.Of(other)} is in namespace {other.Namespace}, which does not match --namespace {flag}",
                $"at {other.Place}", "Remove the flag, or the namespace in the file.");
        var all = own.Select(NamespaceOf).DefaultIfEmpty(current).Distinct().ToList();
        return manifests
            .SelectMany(
                one => KubeKind.Of(one) == KubeKind.Namespace ? [one.Name]
                    : KubeKind.Of(one).IsClusterWide ? all : [NamespaceOf(one)],
                (one, space) => (one, space))
            .ToLookup(pair => pair.space, pair => pair.one, StringComparer.Ordinal);

        string NamespaceOf(Manifest one) => one.Namespace.Length > 0 ? one.Namespace : current;
    }

    /// <summary>Helm creates it only for a test, a rollback or a removal, so the translator leaves it out.</summary>
    public static bool IsSkippedHook(Manifest manifest) =>
        ((manifest.Body.Find("metadata") as YamlMap)?.Find("annotations") as YamlMap)?.Find(Manifest.HookAnnotation)
            is YamlText { IsNull: false, Text: var events }
        && !events.Contains("install", StringComparison.Ordinal)
        && !events.Contains("upgrade", StringComparison.Ordinal);

    /// <summary>The origins of stored objects, and of those that an interrupted command created but did not store.
    /// </summary>
    public static IReadOnlySet<string> OriginsIn(StackState state) => LiveOrigins(state)
        .Concat(StoredObject.In(state).Select(one => one.Origin)).ToHashSet(StringComparer.Ordinal);

    public static async Task<AppliedNamespace> PreviewApplyAsync(
        Invocation run, TargetNamespaces targets, string space, IReadOnlyList<Manifest> given, CancellationToken ct)
    {
        var isDefined = given.Any(one => KubeKind.Of(one) == KubeKind.Namespace);
        var state = await targets.ReadStateAsync(space, isDefined, ct);
        var steps = ComposeFiles.Read(run, () => new ApplySteps(space, state, given, []), areManifests: true);
        ComposeFiles.Tell(run, steps.NewWarnings(given.Select(one => one.Place.Source)));
        var records = new Dictionary<string, TaskFileSpecDto>(StringComparer.Ordinal);
        // A stored Namespace would keep its namespace from being removed.
        foreach (var one in given.Where(one => KubeKind.Of(one) != KubeKind.Namespace))
            if ((records[KubeName.Of(one).Origin] = StoredObject.RequestFor(one)).Data?.Length
                >= TaskFileSpecDto.ConfigBytes)
                throw CliException.Usage(
                    $"{KubeName.Of(one)} is too large: it must be smaller than {TaskFileSpecDto.ConfigBytes} bytes",
                    $"at {one.Place}");
        return new AppliedNamespace(state)
        {
            Step = await CheckAsync(targets, space, state, steps, ct), Records = records, Forgotten = steps.Gone,
            Uses = steps.Uses,
        };
    }

    /// <summary>Each namespace is translated alone, so the translator does not see another's claims.</summary>
    public static void RefuseSharedVolumes(IReadOnlyList<AppliedNamespace> spaces, IEnumerable<Manifest> given)
    {
        foreach (var volume in given.Where(one => spaces.Count > 1 && KubeKind.Of(one) == KubeKind.PersistentVolume))
            if (spaces.Where(space => space.Uses(volume)).Select(space => space.Step.Name).ToList()
                is [_, _, ..] users)
                throw new CliException(
                    ExitCode.Conflict,
                    $"claims of the namespaces {string.Join(", ", users)} would share {KubeName.Of(volume)}, so "
                    + "nothing was sent", $"at {volume.Place}",
                    "Give the volume a claimRef with the namespace and name of one claim, and remove its name from "
                    + "the others.");
    }

    /// <param name="deleted">origins</param>
    public static async Task<AppliedNamespace> PreviewDeleteAsync(
        TargetNamespaces targets, string space, StackState state, IReadOnlyCollection<string> deleted,
        CancellationToken ct)
    {
        ApplySteps steps;
        try
        {
            steps = new ApplySteps(space, state, [], deleted);
        }
        catch (ComposeException e)
        {
            throw StackConflicts.StillNeeded(e.Problems.Where(problem => problem.IsError)
                .Select(problem => $"{problem.Place.Source.Name} would become invalid: {problem.Text}"));
        }
        // Otherwise they only say that objects have lost their users.
        if (!steps.Plan.Services.IsEmpty)
            ComposeFiles.Tell(targets.In(space), steps.NewWarnings([]));
        return new AppliedNamespace(state)
        {
            Step = await CheckAsync(targets, space, state, steps, ct),
            Records = ImmutableDictionary<string, TaskFileSpecDto>.Empty,
            Forgotten = steps.Gone.Union(deleted),
        };
    }

    /// <summary>
    /// Stores the objects last. If the requests are sent one by one, the same command therefore computes the same
    /// differences after an interruption, and completes it.
    /// </summary>
    public static async Task DeployAsync(IReadOnlyList<AppliedNamespace> spaces, bool isDryRun, CancellationToken ct)
    {
        var deployment = new StackDeployment(
            [.. spaces.Select(space => space.Step)], TextWriter.Null, spaces.SelectMany(space => space.Writes()))
        {
            Basis = isDryRun || spaces.Count == 0
                ? null
                : await spaces[0].Step.Existing.Api.GetDeploymentBasisAsync(ct),
        };
        await deployment.ValidateAsync(isDryRun, ct);
        if (!isDryRun)
            await deployment.SendAsync(submissions: null, waits: false, ct);
    }

    /// <summary>Adds the removal of services and service names that were not applied.</summary>
    public void AlsoRemove(IEnumerable<ServiceDto> services, IEnumerable<ServiceNameDto> names) =>
        Step.Steps = Step.Steps with
        {
            Removed = [.. Step.Steps.Removed.Union(services)],
            RemovedNames = [.. Step.Steps.RemovedNames.Union(names)],
        };

    /// <returns>kubectl's word for what happens to a given object</returns>
    public string OutcomeOf(KubeName name)
    {
        if (name.Kind == KubeKind.Namespace)
            return Step.IsNew ? "created" : "unchanged";
        var stored = Forgotten.Contains(name.Origin) ? null : _stored.GetValueOrDefault(name.Origin);
        if (stored is null && !LiveOrigins(State).Contains(name.Origin))
            return "created";
        var steps = Step.Steps;
        var changed = steps.Services.Where(step => step.IsChange).Select(step => step.Wanted.Labels)
            .Concat(steps.Names.Where(step => step.IsChange).Select(step => step.Wanted.Labels))
            .Concat(steps.Secrets.Concat(steps.Configs).Where(step => step.Kind != FileStepKind.None)
                .Select(step => step.Wanted?.Labels));
        return stored?.Has(Records[name.Origin]) == true && !changed.Select(StackNames.OriginOf).Contains(name.Origin)
            && !Step.Plan.Backups.Any(
                backup => backup.Origin == name.Origin && steps.Backups.Any(step => step.Wanted == backup.Policy))
            && (name.Kind != KubeKind.ResourceQuota || Step.Quota is null)
            ? "unchanged"
            : "configured";
    }

    private static async Task<NamespaceStep> CheckAsync(
        TargetNamespaces targets, string space, StackState state, ApplySteps steps, CancellationToken ct)
    {
        if (steps.Rebound.ToList() is [_, ..] rebound)
            throw targets.In(space).Hints.Apply(StackConflicts.OtherData(rebound));
        if (steps.MissingPolicies.ToList() is [_, ..] policies)
            throw new CliException(
                ExitCode.Conflict, "an applied NetworkPolicy is invalid, so nothing was sent",
                string.Join('\n', policies), "Apply a corrected NetworkPolicy, or delete it.");
        state = await state.CompareSecretsAsync(targets.In(space), steps.Plan, ct);
        return await targets.CheckAsync(space, steps.Quota, steps.Plan, state, steps.Between(state), ct);
    }

    private static IEnumerable<string> LiveOrigins(StackState state) =>
        state.Services.Select(service => service.Spec.Labels).Concat(state.Names.Select(name => name.Spec.Labels))
            .Concat(state.Secrets.Concat(state.Configs).Select(file => file.Spec.Labels))
            .Where(labels => StackNames.Of(labels) == StackNames.Applied).Select(StackNames.OriginOf).OfType<string>();

    private IEnumerable<StackRequest> Writes()
    {
        var api = Step.Run.Api;
        var kind = TaskFileClient.Config;
        foreach (var (origin, record) in Records)
            if (_stored.GetValueOrDefault(origin) is not { } stored)
                yield return Write("create", origin, record, ct => api.CreateFileAsync(kind, record, ct));
            else if (!stored.Has(record))
                yield return Write(
                    "rotate", origin, record, ct => api.CreateFileVersionAsync(kind, stored.Config.Id, record, ct));
        foreach (var (origin, stored) in _stored)
            if (Forgotten.Contains(origin) && !Records.ContainsKey(origin))
                yield return Write("remove", origin, null, ct => api.RemoveFileAsync(kind, stored.Config.Id, ct));
    }

    private StackRequest Write(string verb, string origin, TaskFileSpecDto? record, Func<CancellationToken, Task> send)
    {
        var name = (_stored.GetValueOrDefault(origin)?.Config.Spec ?? record)!.Name!;
        return new(Step.Run, $"{verb} config", name, send)
        {
            Subject = origin, Body = record, Phase = DeploymentPhases.Finish,
            Explain = StackRequest.NeedsAdministrator,
        };
    }
}
