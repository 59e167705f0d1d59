using Orchestrator.Control.Gateway;
using Orchestrator.Control.Jobs;
using Orchestrator.Control.Networks;
using Orchestrator.Control.Secrets;
using Orchestrator.Control.Stacks;
using Orchestrator.Core.Images;
using Orchestrator.Core.Serialization;
using Orchestrator.Core.StoredData;

namespace Orchestrator.Control.Services;

/// <summary>Maintains a service's revision history. Every change of the spec adds a revision. The template revision is
/// the one that up-to-date tasks run, like a Deployment's current ReplicaSet.</summary>
/// <remarks>A manual rollback returns to <see cref="Service.PreviousRevision"/>. The automatic rollback of a failed
/// update returns to <see cref="UpdateStatus.From"/>.</remarks>
public static class Revisions
{
    public const string InProgress = "update in progress";

    public const string RollbackRequested = StoredMessages.RollbackRequested;

    private const int MinKeptRevisions = 10;

    /// <param name="defaults">of the revision that the service copies; admission resolves those of others</param>
    public static ImmutableArray<Change> First(StateSnapshot state, Service service, ResolvedDefaults? defaults = null)
    {
        service = service with { Spec = AutoscaledReplicas.ToStore(old: null, service.Spec) };
        return
        [
            Change.Create(service with { Job = JobUpdates.InitialStatus(service) }),
            Change.Create(NewRevision(service.Id, service.Revision, service.Spec, service.Meta, defaults)),
            .. PreconditionsOnReferences(state, service.Spec),
        ];
    }

    /// <param name="next">a copy of <paramref name="old"/> with the new spec and its allocations</param>
    /// <param name="updateState">whether an update or a rollback starts, if any task is outdated</param>
    /// <param name="isDeployment">true for a stack deploy, which resumes a failed update but promotes no canary</param>
    public static IEnumerable<Change> AddNext(
        StateSnapshot state, Service old, Service next, UpdateState updateState, string message, DateTimeOffset now,
        bool isDeployment = false)
    {
        var isRollback = updateState == UpdateState.RollbackStarted;
        next = next with { Spec = AutoscaledReplicas.ToStore(old, next.Spec, isRollback) };
        // Controllers change only routes and file versions, which keeps the defaults. Admission resolves them again.
        var defaults = state.Revision(old.Id, old.Revision)?.StoredDefaults;
        var revision = NewRevision(old.Id, old.Revision + 1, next.Spec, ObjectMeta.New(now), defaults);
        var equivalent = TemplateIdentity.Find(state, old.Id, next.Spec); // a revision with the same task template
        next = next with { TemplateRevision = equivalent?.Number ?? revision.Number };
        var transition = new ServiceTransition(state, old, next, updateState, isDeployment);
        yield return Change.Update(transition.Apply(revision.Number, message, now));
        yield return Change.Create(revision);
        if (equivalent is not null)
            yield return Change.Precondition(equivalent);
        foreach (var precondition in PreconditionsOnReferences(state, next.Spec))
            yield return precondition;
    }

    public static UpdateStatus InitialStatus(
        StateSnapshot state, Service service, ulong templateRevision, UpdateState updateState, string message,
        DateTimeOffset now, UpdateReason reason) => new UpdateStatus
    {
        State = updateState,
        StartedAt = now,
        From = OriginOf(service, templateRevision, isUpdate: updateState == UpdateState.Updating),
        Slots = CountOutdatedSlots(state, service, templateRevision),
    }.WithMessage(message, reason);

    /// <summary>The revision that a new update or rollback leaves: normally the current template revision. An update
    /// that supersedes an unfinished one inherits its origin, because a failed update is rolled back to it, and the
    /// current template is unproven. A repeated rollback also keeps its origin.</summary>
    private static ulong OriginOf(Service service, ulong templateRevision, bool isUpdate)
    {
        if (service.UpdateStatus is not { From: { } existingOrigin } existing)
            return service.TemplateRevision;
        var supersedesUpdate = isUpdate && existing.State is UpdateState.Updating or UpdateState.Paused;
        var repeatsRollback = !isUpdate && templateRevision == service.TemplateRevision
            && existing.State is UpdateState.RollbackStarted or UpdateState.RollbackPaused;
        return supersedesUpdate || repeatsRollback ? existingOrigin : service.TemplateRevision;
    }

    /// <summary>Also counts replicas with no task yet: a concurrent write may give them the old template.</summary>
    private static int CountOutdatedSlots(StateSnapshot state, Service service, ulong templateRevision)
    {
        var slots = state.ActiveTasksOf(service.Id).ToLookup(task => task.SlotKey);
        var outdated = slots.Count(slot => slot.Any(task => task.Revision != templateRevision));
        if (service.Spec.Mode.Kind != ModeKind.Replicated || templateRevision == service.TemplateRevision)
            return outdated;
        return outdated + Math.Max(0, int.CreateSaturating(state.ReplicasOf(service)) - slots.Count);
    }

    /// <summary>Whether the service's task template was rolled back because its update failed or was aborted.</summary>
    public static bool WasRolledBack(Service service) => service is
    {
        PreviousRevision: null,
        UpdateStatus.State: UpdateState.RollbackStarted or UpdateState.RollbackPaused or UpdateState.RollbackCompleted,
    };

    public static IEnumerable<Change> PruneHistory(ReconcileContext context, Service service)
    {
        var stored = context.State.RevisionsOf(service.Id).ToArray();
        if (stored.Length <= MinKeptRevisions)
            return [];
        var used = context.State.TasksOf(service.Id).Values.Select(task => task.Revision)
            .Concat([service.Revision, service.TemplateRevision, service.PreviousRevision ?? 0])
            .Append(service.UpdateStatus?.From ?? 0)
            .Concat(service.Job?.Runs.Select(run => run.Revision) ?? [])
            .Concat(OneShotHistory.NeededRevisions(service))
            .Concat(BackendRouting.SourceRevisions(context.State, service))
            .ToHashSet();
        var firstNeeded = AbandonedUpdates.RevisionsWithKeptRules(context.State, service).FirstOrDefault()?.Number;
        var unused = stored.SkipLast(MinKeptRevisions).TakeWhile(revision => revision.Number != firstNeeded)
            .Where(revision => !used.Contains(revision.Number));
        return Delete(context.State, [.. unused]);
    }

    /// <summary>Deletes the revisions, and the secret and config versions that only they referenced.</summary>
    public static IEnumerable<Change> Delete(StateSnapshot state, ImmutableArray<ServiceRevision> revisions) =>
        revisions.Select(Change.Delete).Concat(FileVersions.Expired(state, revisions));

    /// <summary>Rolls the task template back to the one before the update. Other settings are kept.</summary>
    /// <returns>empty if no rollback is possible</returns>
    public static ImmutableArray<Change> RollBack(
        StateSnapshot state, Service service, string message, DateTimeOffset now,
        UpdateReason reason = UpdateReason.None)
    {
        if (service.UpdateStatus?.From is not { } number || number == service.TemplateRevision
            || state.Revision(service.Id, number) is not { } before)
            return [];
        var spec = WithTaskSettingsOf(state, before, service.Spec);
        var desired = service with
        {
            Meta = service.Meta.Touched(now),
            Spec = spec,
            // A rule that returns here is not one that a command has added.
            RuleBaseline = ManualRules.AfterRollback(service, spec).RuleBaseline,
            Revision = service.Revision + 1,
            TemplateRevision = number,
            PreviousRevision = null,
            RegistryAuth = RegistryAuthFor(spec, service),
            UpdateStatus = InitialStatus(state, service, number, UpdateState.RollbackStarted, message, now, reason),
        };
        if (!ServiceAllocator.TryAllocate(state, desired, out var allocated, out _))
            return [];
        var revision = NewRevision(service.Id, allocated.Revision, spec, ObjectMeta.New(now), before.StoredDefaults);
        return
        [
            Change.Update(allocated),
            Change.Create(revision),
            .. state.NetworksOf(spec).Select(Change.Precondition),
            .. ServiceFiles.Of(state, spec).Select(Change.Precondition),
        ];
    }

    /// <summary>The spec that a requested rollback restores; null if there is none. It is the whole previous spec if
    /// that directly precedes the current one. Later scaling is kept. If the rollback replaces tasks, so are later
    /// labels.</summary>
    public static ServiceSpec? PreviousSpec(StateSnapshot state, Service service)
    {
        if (service.PreviousRevision is not { } number || state.Revision(service.Id, number) is not { } before)
            return null;
        if (number + 1 == service.Revision)
            return before.Spec;
        return TemplateIdentity.Matches(service.Spec)(before.Spec)
            ? before.Spec with { Mode = service.Spec.Mode, Rollback = service.Spec.Rollback }
            : WithTaskSettingsOf(state, before, service.Spec);
    }

    /// <summary>Ignores what a rollback passes over: the scale, the rollback's own policy, and restrictions, which are
    /// derived from the caller's permissions.</summary>
    internal static bool AreSameForRollback(ServiceSpec first, ServiceSpec other)
    {
        var aligned = other with
        {
            Template = first.Template, Mode = first.Mode, Rollback = first.Rollback, Restrictions = first.Restrictions,
        };
        return TemplateIdentity.Matches(first)(other)
            && Canonical.Same(SpecDefaults.Insert(first), SpecDefaults.Insert(aligned));
    }

    /// <summary>Restores a revision's task settings, and adjusts the ingress (domain) options to suit them.</summary>
    private static ServiceSpec WithTaskSettingsOf(StateSnapshot state, ServiceRevision earlier, ServiceSpec current)
    {
        var labels = current.Labels.Where(label => !TemplateIdentity.IsTaskLabel(label.Key))
            .Concat(earlier.Spec.Labels.Where(label => TemplateIdentity.IsTaskLabel(label.Key)))
            .ToImmutableSortedDictionary(StringComparer.Ordinal);
        var restored = current with
        {
            Template = earlier.Spec.Template,
            Endpoint = earlier.Spec.Endpoint,
            Labels = labels.SetItems(PullSecretsOf(current, earlier.Spec)),
        };
        return DomainRollback.Adjust(state, earlier, WithValidClaims(restored, earlier.Spec));
    }

    /// <summary>The newer single-writer label may name a mount that the earlier template lacks.</summary>
    private static ServiceSpec WithValidClaims(ServiceSpec restored, ServiceSpec earlier)
    {
        if (SingleWriter.Conflict(restored) is null)
            return restored;
        var label = ServiceOptions.SingleWriter.Label;
        var labels = restored.Labels.Remove(label).AddRange(earlier.Labels.Where(pair => pair.Key == label));
        return restored with { Labels = labels };
    }

    /// <summary>Merges both specs' pull secrets, newer first: the earlier images may need the earlier ones.</summary>
    private static KeyValuePair<string, string>[] PullSecretsOf(ServiceSpec newer, ServiceSpec earlier)
    {
        var names = string.Join(',', SpecReferences.Of(newer, ReferenceKind.PullSecret)
            .Union(SpecReferences.Of(earlier, ReferenceKind.PullSecret)));
        return names.Length == 0 ? [] : [new(WorkloadLabels.PullSecrets, names)];
    }

    public static Change SetStatus(Service service, UpdateStatus status, DateTimeOffset now) =>
        Change.Update(service with { Meta = service.Meta.Touched(now), UpdateStatus = status });

    public static Change Promoted(Service service, DateTimeOffset now) =>
        Change.Update(service with
        {
            Meta = service.Meta.Touched(now), UpdateStatus = Promoted(service.UpdateStatus!).WithMessage(InProgress),
        });

    public static UpdateStatus Promoted(UpdateStatus status) =>
        status with { State = UpdateState.Updating, Canary = 0, HasFailed = false };

    private static ServiceRevision NewRevision(
        ServiceId service, ulong number, ServiceSpec spec, ObjectMeta meta, ResolvedDefaults? defaults) =>
        new() { ServiceId = service, Meta = meta, Number = number, Spec = spec, StoredDefaults = defaults };

    private static IEnumerable<Change> PreconditionsOnReferences(StateSnapshot state, ServiceSpec spec) =>
        spec.Template.Networks.Select(attachment => state.Network(NetworkId.From(attachment.Network)))
            .OfType<IStoreObject>().Concat(ServiceFiles.Of(state, spec)).Select(Change.Precondition);

    /// <summary>Selects the credentials for the spec's registries. Prefers the newest, as older ones expire.</summary>
    public static string RegistryAuthFor(ServiceSpec spec, Service service) =>
        RegistryCredentials.HeaderForAny(spec.Template.AllImages(), service.RegistryAuth) is { Length: > 0 } newest
            ? newest
            : RegistryCredentials.HeaderForAny(spec.Template.AllImages(), service.PreviousRegistryAuth);
}
