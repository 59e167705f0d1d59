using Orchestrator.Control.Certificates;
using Orchestrator.Control.Gateway;
using Orchestrator.Control.Jobs;
using Orchestrator.Control.Scheduling.Explaining;
using Orchestrator.Control.Secrets;
using Orchestrator.Control.Services;
using Orchestrator.Control.Stacks;
using Orchestrator.Control.Usage;
using Orchestrator.Core.Names;
using Orchestrator.Core.Serialization;
using Orchestrator.Manager.Admission;
using Orchestrator.Manager.Api.Access;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Gateway;
using Orchestrator.Manager.Api.Images;
using Orchestrator.Manager.Api.Services.Specs;
using Orchestrator.Manager.Api.Upgrades;
using Orchestrator.Manager.Api.Volumes;

namespace Orchestrator.Manager.Api.Services;

/// <summary>Creates, changes and removes services. A returned list holds warnings.</summary>
/// <remarks>An update comes from a client that names the version it has read (<see cref="UpdateAsync"/>), from
/// automation (<see cref="ChangeAsync"/>), or from a stack rollback (<see cref="RestoreAsync"/>).</remarks>
internal static class ServiceWrites
{
    /// <param name="original">the service that the new one copies, and whose access it keeps</param>
    public static async Task<(ServiceId Id, IReadOnlyList<string> Warnings)> CreateAsync(
        ManagerContext manager, ServiceSpec spec, string registryAuth, CancellationToken ct, Service? original = null)
    {
        await manager.PathSearch.ExamineNewAsync(manager, spec, stored: null, ct);
        var service = NewService(manager, spec, registryAuth);
        if (original is { Spec.HasSafeDefaults: false })
            service = service with { Spec = service.Spec with { HasSafeDefaults = false } };
        await KeptImageFiles.RequireNoneAsync(manager, service, ct);
        var warnings = await manager.CommitAsync(state =>
        {
            var copied = original is null ? null : state.Service(original.Id)?.Spec;
            var current = FileVersions.WithCurrentVersions(state, service.Spec, copied);
            return CreateChanges(state, service with { Spec = current });
        }, ct);
        return (service.Id, warnings);
    }

    /// <summary>Dry run of a create: validates the service and plans its placement without writing.</summary>
    public static ServicePlan Plan(ManagerContext manager, ServiceSpec spec, UsageSnapshot usage)
    {
        var service = NewService(manager, new StackReferences(manager, stored: null).Resolve(spec), "");
        var changes = WriteAdmission.AdmitServices(
            manager.State, CreateChanges(manager.State, service), manager.PathSearch.Known);
        var transaction = Transaction.Of([.. changes]);
        ServicePrivileges.Preview(manager, manager.State, transaction.Changes);
        PathVolumeAdmission.Admit(manager.State, transaction.Changes, manager.UserAgent); // checks the bind mounts
        BypassAdmission.Admit(manager, manager.State, changes);
        var state = StateStore.After(manager.State, transaction, out var rejection);
        Invariant.Require(rejection is null,
            $"a new service was unexpectedly rejected: {rejection?.Kind} {rejection?.Subject}");
        var created = state!.Service(service.Id)!;
        var placement = PlacementPlan.Of(state, created, manager.Time.GetUtcNow(), usage);
        return new(placement, changes, DefaultsMapper.Of(state, created), state, created.Id);
    }

    private static Service NewService(ManagerContext manager, ServiceSpec spec, string registryAuth)
    {
        var id = ServiceId.From(manager.Ids.Next());
        if (spec.Name.Length == 0)
            spec = spec with { Name = GeneratedNames.Of(id.Value) };
        spec = spec with
        {
            Namespace = manager.Namespace, HasAutomaticOrder = true, HasSafeDefaults = true,
            MayFinish = spec.MayFinish && SetupSteps.Allows(spec),
        };
        SpecValidator.Check(spec);
        spec = new BindSourceCreation(manager.State, spec, stored: null).Apply(manager.PathSearch.Known);
        spec = JobSchedule.WithCronSemantics(spec, stored: null); // a schedule matches day of month OR weekday
        spec = ImageTag.Pin(manager.State, spec, stored: null); // resolves pushed images' tags to digests
        OutdatedNodeGuard.RequireForAccessRules(manager.State, spec);
        var meta = ObjectMeta.New(manager.Time.GetUtcNow());
        return new Service { Id = id, Meta = meta, Spec = spec, RegistryAuth = registryAuth };
    }

    private static ImmutableArray<Change> CreateChanges(StateSnapshot state, Service given)
    {
        if (state.ServiceNamed(given.Spec.Name) is not null)
            throw ApiException.Conflict(
                $"name conflicts with an existing object: service {given.Spec.Name} already exists");
        var allocated = ServiceAllocation.Allocate(state, given, given.Meta.CreatedAt, out var extraChanges);
        return Revisions.First(state, allocated).AddRange(extraChanges);
    }

    /// <param name="isDockerDeployment">the request may come from <c>docker stack deploy</c></param>
    public static async Task<IReadOnlyList<string>> UpdateAsync(
        ManagerContext manager, ServiceVersion target, ServiceSpec spec, Func<Service, string> authOf,
        CancellationToken ct, bool isDeployment = false, bool isDockerDeployment = false)
    {
        var stored = Lookups.Service(manager.State, target.Name).Spec;
        CheckUpdate(manager, spec, stored);
        await manager.PathSearch.ExamineNewAsync(manager, spec, manager.State.ServiceNamed(stored.Name), ct);
        await KeptImageFiles.RequireNoneAsync(manager, target, Next, ct);
        return await CommitRevisionAsync(
            manager, target, Next, UpdateState.Updating, Revisions.InProgress, isDeployment, ct, isDockerDeployment);

        Service Next(StateSnapshot state, Service old) =>
            WithNewSpec(state, old, spec, isDeployment, manager) with { RegistryAuth = authOf(old) };
    }

    private static void CheckUpdate(ManagerContext manager, ServiceSpec spec, ServiceSpec stored)
    {
        // An empty name keeps the stored one, so a placeholder is validated instead.
        SpecValidator.Check(spec with { Name = spec.Name.Length == 0 ? "kept" : spec.Name }, stored);
        OutdatedNodeGuard.RequireForAccessRules(manager.State, spec with { Name = stored.Name });
    }

    /// <summary>An automated update, such as from a deploy webhook. Returns null if it is skipped.</summary>
    /// <param name="change">returns null to skip the update because the service has changed meanwhile</param>
    public static async Task<IReadOnlyList<string>?> ChangeAsync(
        ManagerContext manager, ServiceId id, Func<ServiceSpec, ServiceSpec?> change, string author,
        CancellationToken ct)
    {
        ServiceSpec? changed = null;
        var warnings = await manager.CommitAsync(state =>
        {
            var old = Lookups.Service(state, id.Value);
            changed = change(old.Spec);
            if (changed is null)
                return [];
            SpecValidator.Check(changed, old.Spec);
            var changes = UpdateChanges(
                    state, old, old with { Spec = changed }, UpdateState.Updating, Revisions.InProgress,
                    manager.Time.GetUtcNow())
                .Select(entry => entry.Value is ServiceRevision revision
                    ? entry with { Value = revision with { Author = author } }
                    : entry);
            return OneShotWaits.AddTo(state, old, [.. changes]); // the update waits until running migrations end
        }, ct);
        return changed is null ? null : warnings;
    }

    /// <summary>Dry run of an update: validates it and computes the result without writing.</summary>
    public static (StateSnapshot State, Service Service) PlanUpdate(
        ManagerContext manager, Service old, ServiceSpec spec, bool isDeployment = false)
    {
        CheckUpdate(manager, spec, old.Spec);
        spec = new StackReferences(manager, old.Spec).Resolve(spec);
        var (state, now) = (manager.State, manager.Time.GetUtcNow());
        var allocated = ServiceAllocation.ForUpdate(
            state, old, WithNewSpec(state, old, spec, isDeployment, manager), now, out var extra);
        // A deployment does not write an unchanged service, and most services of a large one are unchanged.
        if (isDeployment && !old.Spec.Mode.IsJob && Canonical.Same(old.Spec, allocated.Spec))
            return (state, old with { RuleBaseline = allocated.RuleBaseline });
        var changes = WriteAdmission.AdmitServices(
            state, [.. Revisions.AddNext(state, old, allocated, UpdateState.Updating, "", now), .. extra],
            manager.PathSearch.Known);
        ServicePrivileges.Preview(manager, state, changes);
        PathVolumeAdmission.Admit(state, changes, manager.UserAgent); // rejects bind mounts that hide a stack's data
        BypassAdmission.Admit(manager, state, changes);
        var next = StateStore.After(state, Transaction.Of([.. changes]), out var rejection)
            ?? throw ApiException.Unavailable($"{rejection?.Subject} was modified concurrently: try again");
        return (next, next.Service(old.Id)!);
    }

    /// <summary>Rolls back to <see cref="Revisions.PreviousSpec"/>. A second rollback undoes the first.</summary>
    /// <param name="number">a specific revision instead of the previous one</param>
    /// <returns>warnings, including those about dangerous settings that the rollback restores</returns>
    public static async Task<IReadOnlyList<string>> RollBackAsync(
        ManagerContext manager, ServiceVersion target, ulong? number, CancellationToken ct)
    {
        string[] settingWarnings = [];
        await KeptImageFiles.RequireNoneAsync(manager, target, Next, ct);
        var warnings = await CommitRevisionAsync(
            manager with { IsRollback = true }, target, Next, UpdateState.RollbackStarted, Revisions.RollbackRequested,
            isDeployment: false, ct);
        return [.. settingWarnings, .. warnings];

        Service Next(StateSnapshot state, Service old)
        {
            var before = number is { } given
                ? MaintenancePages.ForRollback(old, StoredRevision(state, old, given).Spec)
                : Revisions.PreviousSpec(state, old)
                    ?? throw ApiException.Bad($"service {old.Id} does not have a previous spec");
            before = UserCertificates.KeepRenewed(state, before, old.Spec);
            if (AuthServers.RollbackProblem(state, old with { Spec = before }, old) is { } problem)
                throw ApiException.Conflict(problem);
            settingWarnings =
            [
                .. ExposureWarnings.OfRollback(before, state), .. MultiWriterWarnings.Of(state, before),
                .. ReplacedSecretWarnings(state, old.Spec, before),
                .. number is null ? KeptOptionWarnings(state, old, before) : [],
            ];
            return old with { Spec = before, RegistryAuth = Revisions.RegistryAuthFor(before, old) };
        }
    }

    /// <summary>A rollback returns to an earlier task template, but keeps the options (labels) that changed later.
    /// If the last update changed labels and replaced no task, the user may have meant to undo that one.</summary>
    private static IEnumerable<string> KeptOptionWarnings(StateSnapshot state, Service old, ServiceSpec next)
    {
        if (state.Revision(old.Id, old.Revision - 1) is not { } previous)
            yield break;
        var goesFurtherBack = old.PreviousRevision < previous.Number;
        var changedLabelsNotTasks = TemplateIdentity.AreSameVersion(previous.Spec, old.Spec)
            && !previous.Spec.Labels.SequenceEqual(old.Spec.Labels);
        if (goesFurtherBack && changedLabelsNotTasks)
            yield return $"{next.Name} returns to the tasks of revision {old.PreviousRevision}, and keeps the options "
                + "that changed later. To undo only the last change: swarmnet service rollback --to "
                + $"{previous.Number} {next.Name}{Namespaces.Flag(next.Namespace)}";
    }

    private static IEnumerable<string> ReplacedSecretWarnings(StateSnapshot state, ServiceSpec now, ServiceSpec next) =>
        from reference in next.Template.AllSecrets().ExceptBy(now.Template.AllSecrets().Select(s => s.Id), s => s.Id)
        where !reference.IsPinned && FileVersions.Find(state, reference.Id) is { IsReplaced: true }
        select $"{next.Name} returns to a replaced version of secret {reference.Name}, whose value may be revoked: see "
            + $"swarmnet secret history {reference.Name}{Namespaces.Flag(next.Namespace)}";

    /// <summary>Rolls a service back to a spec from its stack's history, or creates it again.</summary>
    /// <param name="recordedAuth">used unless the service has newer credentials for the spec's registry</param>
    public static async Task<IReadOnlyList<string>> RestoreAsync(
        ManagerContext manager, Func<StateSnapshot, ServiceSpec> specOf, string recordedAuth, CancellationToken ct)
    {
        var id = ServiceId.From(manager.Ids.Next());
        await KeptImageFiles.RequireNoneAsync(
            manager, new() { Id = id, Spec = specOf(manager.State), RegistryAuth = recordedAuth }, ct);
        string[] settingWarnings = [];
        var warnings = await (manager with { IsRollback = true }).CommitAsync(state =>
        {
            var (spec, now) = (specOf(state), manager.Time.GetUtcNow());
            OutdatedNodeGuard.RequireForAccessRules(manager.State, spec);
            settingWarnings = [.. ExposureWarnings.OfRollback(spec, state), .. MultiWriterWarnings.Of(state, spec)];
            if (state.ServiceNamed(spec.Name) is not { } old)
                return CreateChanges(
                    state, new() { Id = id, Meta = ObjectMeta.New(now), Spec = spec, RegistryAuth = recordedAuth });
            if (spec.Mode.Kind != old.Spec.Mode.Kind)
                throw ApiException.Conflict($"service {spec.Name} had another mode, which cannot be changed: first "
                    + $"run swarmnet service rm {spec.Name}");
            var auth = Revisions.RegistryAuthFor(spec, old);
            var next = ManualRules.AfterRollback(old, spec);
            next = next with { RegistryAuth = auth.Length > 0 ? auth : recordedAuth };
            return UpdateChanges(state, old, next, UpdateState.RollbackStarted, Revisions.RollbackRequested, now);
        }, ct);
        return [.. settingWarnings, .. warnings];
    }

    /// <summary>Accepts the tasks updated so far, and continues the update with the rest.</summary>
    public static Task PromoteAsync(ManagerContext manager, ServiceVersion target, CancellationToken ct) =>
        PromoteOrAbortAsync(manager, target, (_, service, now) => [Revisions.Promoted(service, now)], ct);

    /// <summary>Cancels the update, and rolls back the tasks updated so far.</summary>
    /// <remarks>The routes that it restores are still served, so they need no check.</remarks>
    public static async Task<IReadOnlyList<string>> AbortAsync(
        ManagerContext manager, ServiceVersion target, CancellationToken ct)
    {
        await KeptImageFiles.RequireNoneAsync(manager, target, (state, old) => !IsUnfinished(old) ? old
            : Abort(state, old, manager.Time.GetUtcNow()).Select(change => change.Value).OfType<Service>().First(), ct);
        return await PromoteOrAbortAsync(manager with { IsRollback = true, SkipsRouteCheck = true }, target, Abort, ct);

        static ImmutableArray<Change> Abort(StateSnapshot state, Service service, DateTimeOffset now) =>
            Revisions.RollBack(state, service, Revisions.RollbackRequested, now, UpdateReason.Requested)
                is { IsEmpty: false } back
                ? back
                : throw ApiException.Conflict($"service {service.Spec.Name} has no revision to roll back to: see "
                    + $"swarmnet service history {service.Spec.Name}");
    }

    private static bool IsUnfinished(Service service) =>
        service.UpdateStatus is { State: UpdateState.Updating or UpdateState.Paused, From: not null };

    private static Task<IReadOnlyList<string>> PromoteOrAbortAsync(ManagerContext manager, ServiceVersion target,
        Func<StateSnapshot, Service, DateTimeOffset, ImmutableArray<Change>> decide, CancellationToken ct) =>
        manager.CommitAsync(state =>
        {
            var service = target.RequireCurrent(state);
            return IsUnfinished(service)
                ? decide(state, service, manager.Time.GetUtcNow())
                : throw ApiException.Conflict($"no update of service {service.Spec.Name} is in progress or paused");
        }, ct);

    public static async Task<IReadOnlyList<string>> RemoveAsync(
        ManagerContext manager, string name, CancellationToken ct)
    {
        var before = manager.State;
        await manager.CommitAsync(state => ServiceRemoval.Of(before = state, name, manager.Time.GetUtcNow()), ct);
        return [.. BrokenReferenceWarnings.Of(manager.Caller, ServiceRemoval.BrokenDependents(before, name))];
    }

    private static Service WithNewSpec(
        StateSnapshot state, Service old, ServiceSpec spec, bool isDeployment, ManagerContext manager)
    {
        var name = spec.Name.Length == 0 ? old.Spec.Name : spec.Name;
        if (name != old.Spec.Name)
            throw ApiException.NotImplemented("renaming services is not supported");
        if (spec.Mode.Kind != old.Spec.Mode.Kind)
            throw ApiException.NotImplemented("service mode change is not allowed");
        var next = isDeployment ? ManualRules.AfterDeployment(old, spec) : old with { Spec = spec };
        spec = ImageTag.Pin(state, isDeployment ? MaintenancePages.KeepManual(old, next.Spec) : spec, old.Spec);
        spec = JobSchedule.WithCronSemantics(isDeployment ? IgnoredRuntimes.Omit(manager, old, spec) : spec, old.Spec);
        spec = spec with { HasAutomaticOrder = old.Spec.HasAutomaticOrder, HasSafeDefaults = old.Spec.HasSafeDefaults };
        spec = FileVersions.WithCurrentVersions(state, spec with { MayFinish = old.Spec.MayFinish }, old.Spec);
        var shown = DefaultsMapper.FilledSpecOf(state, old);
        spec = SpecDefaults.RemoveEchoed(spec, old.Spec, shown, state.DefaultsOf(old));
        spec = new BindSourceCreation(state, spec with { Name = name, Namespace = old.Namespace }, old)
            .Apply(manager.PathSearch.Known);
        return next with { Spec = isDeployment ? IgnoredTuning.Omit(state, old, spec) : spec };
    }

    private static Change[] UpdateChanges(
        StateSnapshot state, Service old, Service next, UpdateState phase, string message, DateTimeOffset now,
        bool isDeployment = false)
    {
        var allocated = ServiceAllocation.ForUpdate(state, old, next, now, out var extraChanges);
        return [.. Revisions.AddNext(state, old, allocated, phase, message, now, isDeployment), .. extraChanges];
    }

    private static ServiceRevision StoredRevision(StateSnapshot state, Service service, ulong number) =>
        state.Revision(service.Id, number) ?? throw ApiException.Missing(
            $"service {service.Spec.Name} has no stored revision {number}: see swarmnet service history "
            + service.Spec.Name);

    /// <summary>Stores the changed service as its next revision, if the caller's version is still current.</summary>
    /// <remarks>Only the concurrent cleanup of a revision causes a retry.</remarks>
    private static Task<IReadOnlyList<string>> CommitRevisionAsync(
        ManagerContext manager, ServiceVersion target, Func<StateSnapshot, Service, Service> change,
        UpdateState phase, string message, bool isDeployment, CancellationToken ct, bool isDockerDeployment = false) =>
        manager.CommitAsync(state =>
        {
            var old = target.RequireCurrent(state);
            var next = change(state, old);
            if (UserAgents.IsDocker(manager.UserAgent)
                && DroppedRules.ByDocker(old, next.Spec, manager.IsRollback) is { } refusal)
                throw ApiException.Conflict(refusal);
            if (isDockerDeployment)
                next = ManualRules.AfterDockerDeployment(old, next);
            // The rules that return with earlier tasks are those of earlier files, so the next deployment resets them.
            else if (!isDeployment)
                next = phase == UpdateState.RollbackStarted && !TemplateIdentity.AreSameVersion(old.Spec, next.Spec)
                    ? next with { RuleBaseline = ManualRules.AfterRollback(old, next.Spec).RuleBaseline }
                    : ManualRules.AfterCommand(old, next);
            var now = manager.Time.GetUtcNow();
            var changes = UpdateChanges(state, old, next, phase, message, now, isDeployment);
            // Unless forced, the update waits until a running migration ends. A stack deployment adds its own wait.
            var awaitsJob = !manager.IsDryRun && next.Spec.Template.ForceUpdate == old.Spec.Template.ForceUpdate
                && (OneShots.IsMigration(state, old) || OneShots.MigrationsUsing(state, old).Any());
            return awaitsJob ? OneShotWaits.AddTo(state, old, [.. changes]) : changes;
        }, ct);
}

/// <summary>The result of a dry run that creates a service.</summary>
/// <param name="State">after the creation</param>
internal sealed record ServicePlan(
    PlacementPlan Placement, ImmutableArray<Change> Changes, IReadOnlyList<DefaultDto>? Defaults, StateSnapshot State,
    ServiceId Id);

/// <summary>The service to change, as the caller last saw it.</summary>
/// <param name="Name">an id, name or id prefix</param>
internal readonly record struct ServiceVersion(string Name, ulong Version)
{
    public Service RequireCurrent(StateSnapshot state)
    {
        var service = Lookups.Service(state, Name);
        return service.Meta.Version == Version ? service : throw ApiException.OutOfSequence();
    }
}
