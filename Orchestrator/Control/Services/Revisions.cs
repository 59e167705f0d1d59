using Orchestrator.Control.Gateway;
using Orchestrator.Control.Jobs;
using Orchestrator.Control.Networks;
using Orchestrator.Control.Secrets;
using Orchestrator.Control.Store;
using Orchestrator.Control.Traffic;
using Orchestrator.Core.Images;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;
using Orchestrator.Core.Serialization;

namespace Orchestrator.Control.Services;

/// <summary>The history of a service's specs: how it goes on, how long it is, and the way back in it.</summary>
internal static class Revisions
{
    /// <summary>What an update says while nothing is wrong with it.</summary>
    public const string InProgress = "update in progress";

    /// <summary>What a rollback says that nothing has failed for.</summary>
    public const string AskedFor = ReleasedTexts.RollbackRequested;

    /// <summary>Newest revisions that stay although no task runs them.</summary>
    private const int Kept = 10;

    /// <summary>A new service, with its first revision.</summary>
    public static ImmutableArray<Change> First(StateSnapshot state, Service service)
    {
        service = service with { Spec = AutoscaledReplicas.ToStore(state, old: null, service.Spec) };
        return
        [
            Change.Create(service with { Job = JobRuns.First(service) }),
            Change.Create(new ServiceRevision
            {
                ServiceId = service.Id, Meta = service.Meta, Number = service.Revision, Spec = service.Spec,
            }),
            .. NamedBy(state, service.Spec),
        ];
    }

    /// <summary>The service as it is wanted from now on, as its next revision.</summary>
    /// <param name="next">made from <paramref name="old"/>: another spec, and what belongs to that</param>
    /// <param name="begins">an update or a rollback, if there is anything to update</param>
    /// <param name="message">of that</param>
    /// <param name="isDeployment">resumes an update that a failure has paused, and never promotes a canary</param>
    public static IEnumerable<Change> Next(
        StateSnapshot state, Service old, Service next, UpdateState begins, string message, DateTimeOffset now,
        bool isDeployment = false)
    {
        next = next with
        {
            Spec = AutoscaledReplicas.ToStore(state, old, next.Spec, begins == UpdateState.RollbackStarted),
        };
        var revision = new ServiceRevision
        {
            ServiceId = old.Id, Meta = ObjectMeta.New(now), Number = old.Revision + 1, Spec = next.Spec,
        };
        var same = TemplateIdentity.Find(state, old.Id, next.Spec);
        var template = same?.Number ?? revision.Number;
        var goesOn = LeavesUpdateAlone(old, next, template, isDeployment);
        var continued = isDeployment ? Resumed(old.UpdateStatus, now) : old.UpdateStatus;
        // The way back leads past what failed, and past what replaced no task.
        var keepsWayBack = goesOn || old.UpdateStatus is { State: UpdateState.Paused, From: not null }
            || (begins == UpdateState.Updating && template == old.TemplateRevision && LeadsToOtherTasks(state, old));
        yield return Change.Update(next with
        {
            Meta = old.Meta.Touched(now),
            Revision = revision.Number,
            TemplateRevision = template,
            PreviousRevision = keepsWayBack ? old.PreviousRevision : old.Revision,
            PreviousRegistryAuth = state.Level < Formats.Images ? ""
                : keepsWayBack ? old.PreviousRegistryAuth : old.RegistryAuth,
            Job = JobRuns.AfterUpdate(old, next.Spec, template, now),
            AwaitedTasks = template == old.TemplateRevision ? old.AwaitedTasks : [],
            ManualMaintenance = state.Level < Formats.Version05
                ? []
                : MaintenancePages.ManualAfter(old, next.Spec, begins == UpdateState.Updating && !isDeployment),
            UpdateStatus = goesOn ? continued : StatusAfter(state, old, next, template, begins, message, now),
        });
        yield return Change.Create(revision);
        if (same is not null)
            yield return Change.Require(same);
        foreach (var named in NamedBy(state, next.Spec))
            yield return named;
    }

    /// <summary>The service has returned to its earlier tasks, because its update has failed or was aborted.</summary>
    public static bool WasRolledBack(Service service) => service is
    {
        PreviousRevision: null,
        UpdateStatus.State: UpdateState.RollbackStarted or UpdateState.RollbackPaused or UpdateState.RollbackCompleted,
    };

    /// <summary>Earlier failures no longer count. A canary stage stays, and its analysis starts again.</summary>
    private static UpdateStatus? Resumed(UpdateStatus? status, DateTimeOffset now) => status switch
    {
        { State: UpdateState.Paused, HasFailed: true } or { State: UpdateState.RollbackPaused } =>
            status.WithMessage(InProgress) with { State = UpdateState.Updating, StartedAt = now, HasFailed = false },
        _ => status,
    };

    private static UpdateStatus? StatusAfter(
        StateSnapshot state, Service old, Service next, ulong template, UpdateState begins, string message,
        DateTimeOffset now)
    {
        if (old.Spec.Mode.IsJob || (begins == UpdateState.Updating && state.Level < Formats.UpdateProgress))
            return null;
        var reason = begins == UpdateState.RollbackStarted ? UpdateReason.Requested : UpdateReason.None;
        var begun = Begun(state, old, template, begins, message, now, reason);
        if (begins != UpdateState.Updating || state.Level < Formats.Lifecycle)
            return begun;
        if (template != old.TemplateRevision)
            return begun with { Canary = ServiceOptions.UpdateCanary.Of(next.Spec) };
        return begun.Slots > 0 ? begun : null; // as docker has it, more replicas are no update
    }

    /// <summary>Deletes of revisions that are neither recent, nor a way back, nor run by a task; and what goes with
    /// them.</summary>
    public static IEnumerable<Change> Expired(ReconcileContext context, Service service)
    {
        var stored = context.State.RevisionsOf(service.Id).ToArray();
        if (stored.Length <= Kept)
            return [];
        var used = context.State.TasksOf(service.Id).Values.Select(task => task.Revision)
            .Concat([service.Revision, service.TemplateRevision, service.PreviousRevision ?? 0])
            .Append(service.UpdateStatus?.From ?? 0)
            .Concat(service.Job?.Runs.Select(run => run.Template) ?? [])
            .ToHashSet();
        return Forgotten(
            context.State, [.. stored.SkipLast(Kept).Where(revision => !used.Contains(revision.Number))]);
    }

    /// <summary>Deletes of these revisions, and of versions of secrets and configs that only they led to.</summary>
    public static IEnumerable<Change> Forgotten(StateSnapshot state, ImmutableArray<ServiceRevision> revisions) =>
        revisions.Select(Change.Delete).Concat(FileVersions.Expired(state, revisions));

    /// <summary>
    /// Gives the service the template again that its tasks had before the update; whatever else it says stays.
    /// </summary>
    /// <returns>empty: there is no way back</returns>
    public static ImmutableArray<Change> Back(
        StateSnapshot state, Service service, string message, DateTimeOffset now,
        UpdateReason reason = UpdateReason.None)
    {
        if (service.UpdateStatus?.From is not { } number || number == service.TemplateRevision
            || state.Revision(service.Id, number) is not { } before)
            return [];
        var meta = service.Meta.Touched(now);
        var spec = DomainRollback.Fit(state, before, WithTasksOf(before.Spec, service.Spec));
        var wanted = service with
        {
            Meta = meta,
            Spec = spec,
            Revision = service.Revision + 1,
            TemplateRevision = number,
            PreviousRevision = null,
            RegistryAuth = AuthFor(spec, service),
            UpdateStatus = Begun(state, service, number, UpdateState.RollbackStarted, message, now, reason),
        };
        if (!ServiceClaims.TryAllocate(state, wanted, out var back, out _))
            return [];
        return
        [
            Change.Update(back),
            Change.Create(new ServiceRevision
            {
                ServiceId = service.Id, Meta = ObjectMeta.New(now), Number = back.Revision, Spec = spec,
            }),
            .. state.NetworksOf(spec).Select(Change.Require),
            .. ServiceFiles.Of(state, spec).Select(Change.Require),
        ];
    }

    /// <summary>
    /// What a rollback makes of the service: all that it was before the last change; or, when that replaced no task,
    /// what its tasks were before the last one that did. Later replicas and labels stay then.
    /// </summary>
    /// <returns>null: there is no way back</returns>
    public static ServiceSpec? Previous(StateSnapshot state, Service service) =>
        service.PreviousRevision is not { } number || state.Revision(service.Id, number) is not { } before ? null
            : number + 1 == service.Revision ? before.Spec
            : DomainRollback.Fit(state, before, WithTasksOf(before.Spec, service.Spec));

    private static bool LeadsToOtherTasks(StateSnapshot state, Service service) =>
        service.PreviousRevision is { } number && state.Revision(service.Id, number) is { } before
        && TemplateIdentity.Find(state, service.Id, before.Spec)?.Number != service.TemplateRevision;

    /// <summary>The other spec, but for what its tasks are.</summary>
    private static ServiceSpec WithTasksOf(ServiceSpec tasks, ServiceSpec rest) => rest with
    {
        Template = tasks.Template,
        Endpoint = tasks.Endpoint,
        Labels = rest.Labels.Where(label => !TemplateIdentity.IsOfTasks(label.Key))
            .Concat(tasks.Labels.Where(label => TemplateIdentity.IsOfTasks(label.Key)))
            .ToImmutableSortedDictionary(StringComparer.Ordinal).SetItems(PullSecretsOf(rest, tasks)),
    };

    /// <summary>The earlier images may need the earlier secrets, but newer credentials take precedence.</summary>
    private static KeyValuePair<string, string>[] PullSecretsOf(ServiceSpec newer, ServiceSpec earlier)
    {
        var names = string.Join(',', SpecReferences.Of(newer, ReferenceKind.PullSecret)
            .Union(SpecReferences.Of(earlier, ReferenceKind.PullSecret)));
        return names.Length == 0 ? [] : [new(WorkloadLabels.PullSecrets, names)];
    }

    /// <summary>An update that was to wait after its first tasks goes on.</summary>
    public static Change Promoted(Service service, DateTimeOffset now) =>
        Change.Update(service with
        {
            Meta = service.Meta.Touched(now), UpdateStatus = Promoted(service.UpdateStatus!).WithMessage(InProgress),
        });

    public static UpdateStatus Promoted(UpdateStatus status) =>
        status with { State = UpdateState.Updating, Canary = 0, HasFailed = false };

    /// <summary>The status of an update, or of a rollback, that begins.</summary>
    /// <param name="service">before it</param>
    /// <param name="template">what its tasks are to run</param>
    public static UpdateStatus Begun(
        StateSnapshot state, Service service, ulong template, UpdateState begins, string message, DateTimeOffset now,
        UpdateReason reason)
    {
        var status = Formats.ToStore(
            new UpdateStatus { State = begins, StartedAt = now }.WithMessage(message, reason), state.Level);
        if (state.Level < Formats.Lifecycle)
            return status;
        // What an unfinished update tried has not proven itself.
        var isUnfinished = service.UpdateStatus is { State: UpdateState.Updating or UpdateState.Paused };
        var repeatsRollback = template == service.TemplateRevision
            && service.UpdateStatus is { State: UpdateState.RollbackStarted or UpdateState.RollbackPaused };
        var keepsOrigin = begins == UpdateState.Updating ? isUnfinished : repeatsRollback;
        return status with
        {
            From = (keepsOrigin ? service.UpdateStatus!.From : null) ?? service.TemplateRevision,
            Slots = CountOutdatedSlots(state, service, template),
        };
    }

    /// <summary>Includes replicas without a task, which a concurrent write may create from the old template.</summary>
    private static int CountOutdatedSlots(StateSnapshot state, Service service, ulong template)
    {
        var slots = state.TasksOf(service.Id).Values.Where(task => task.Desired <= TaskState.Complete)
            .ToLookup(task => task.Place);
        var outdated = slots.Count(slot => slot.Any(task => task.Revision != template));
        if (service.Spec.Mode.Kind != ModeKind.Replicated || template == service.TemplateRevision)
            return outdated;
        return outdated + Math.Max(0, int.CreateSaturating(state.ReplicasOf(service)) - slots.Count);
    }

    /// <summary>
    /// Another number of replicas, or another label, neither ends an update nor takes its way back. To go on with a
    /// paused one, users send the service again as it is. That must not promote a canary that is under analysis.
    /// </summary>
    private static bool LeavesUpdateAlone(Service old, Service next, ulong template, bool isDeployment) =>
        old.UpdateStatus is { From: not null } and ({ IsPaused: true } or { IsUnderWay: true })
        && template == old.TemplateRevision
        && (isDeployment || CanaryAnalysis.Applies(old)
            || !Canonical.Same(old.Spec, next.Spec with { Restrictions = old.Spec.Restrictions }));

    /// <summary>What the spec names must be there when it is stored.</summary>
    private static IEnumerable<Change> NamedBy(StateSnapshot state, ServiceSpec spec)
    {
        foreach (var attachment in spec.Template.Networks)
            if (state.Network(NetworkId.From(attachment.Network)) is { } network)
                yield return Change.Require(network);
        if (spec.Template.NamesFiles())
            foreach (var file in ServiceFiles.Of(state, spec))
                yield return Change.Require(file);
    }

    /// <summary>The newest credentials, which may have replaced expired ones, else those before: each is shown to its
    /// own registry only.</summary>
    public static string AuthFor(ServiceSpec spec, Service service) =>
        RegistryCredentials.HeaderForAny(spec.Template.AllImages(), service.RegistryAuth) is { Length: > 0 } newest
            ? newest
            : RegistryCredentials.HeaderForAny(spec.Template.AllImages(), service.PreviousRegistryAuth);
}
