using Orchestrator.Control.Stacks;
using Orchestrator.Core.Images;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Api.Autoscaling;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Gateway;
using Orchestrator.Manager.Api.Http;
using Orchestrator.Manager.Api.Plugins.Reviews;
using Orchestrator.Manager.Api.Scheduling;
using Orchestrator.Manager.Api.Services.Specs;
using Orchestrator.Manager.Api.Upgrades;
using Orchestrator.Manager.Api.Volumes.Paths;
using Orchestrator.Manager.Problems;

namespace Orchestrator.Manager.Api.Services;

/// <summary>The requests for a service, as both their routes and a deployment run them. An update or comparison
/// completes the body in place: see <see cref="OmittedFields"/>.</summary>
internal sealed class ServiceOperations(ManagerContext manager)
{
    /// <param name="mayFinish">see <see cref="ServiceSpec.MayFinish"/></param>
    public async Task<ServiceCreateResponseDto> CreateAsync(
        ServiceSpecDto body, string? registryAuth, bool mayFinish, CancellationToken ct)
    {
        var before = manager.State;
        var references = new StackReferences(manager, stored: null);
        var spec = references.Resolve(SpecOf(body, stored: null)); // within a stack, NAME may mean STACK_NAME
        spec = spec with { MayFinish = mayFinish };
        var (id, writeWarnings) = await ServiceWrites.CreateAsync(manager, spec, registryAuth ?? "", ct);
        var storedWarnings = StoredWarnings(id, previous: null);
        var warnings = Wire.OrNull(
            [.. SpecWarnings.Of(spec, before) ?? [], .. writeWarnings, .. references.Warnings, .. storedWarnings]);
        return new() { Id = id.Value, Warnings = warnings };
    }

    /// <returns>the warnings</returns>
    public async Task<IReadOnlyList<string>> UpdateAsync(
        ServiceVersion target, ServiceSpecDto body, ServiceUpdateOptions options, CancellationToken ct)
    {
        var before = manager.State;
        var stored = Lookups.Service(before, target.Name);
        if (options.RollsBack)
            return
            [
                .. await ServiceWrites.RollBackAsync(manager, target, number: null, ct),
                .. FirewallAdvice.Warnings(manager.State, stored.Id),
            ];
        var authOf = options.RegistryAuthFor(omitsPod: body.TaskTemplate?.Pod is null);
        var references = new StackReferences(manager, stored.Spec);
        var spec = references.Resolve(Complete(body, before, stored));
        await new ChangedPaths(manager, stored, spec, ct).RequireNoLossAsync();
        var isDockerDeployment = UserAgents.IsDocker(manager.UserAgent) && !options.NamesAuthSource;
        var writeWarnings = await ServiceWrites.UpdateAsync(
            manager, target, spec, authOf, ct, options.IsDeployment, isDockerDeployment);
        // A deployment replaces the whole spec, which may affect maintenance pages. It also updates the migrations,
        // whereas an update of one service leaves them behind. Docker's client may be running "stack deploy".
        var mayBeDeployment = options.IsDeployment || UserAgents.IsDocker(manager.UserAgent);
        string[] warnings =
        [
            .. writeWarnings,
            .. RunningPodWarnings.Of(manager.State, stored),
            .. IgnoredRuntimes.Warnings(manager.State.Service(stored.Id)),
            .. IgnoredTuning.Warnings(spec, manager.State.Service(stored.Id)),
            .. references.Warnings,
            .. mayBeDeployment
                ? MaintenanceWarnings.Of(stored, manager.State.Service(stored.Id))
                : MigrationWarnings.Of(spec, before),
            .. StoredWarnings(stored.Id, stored.Spec),
        ];
        var applied = options.IsDeployment ? ManualRules.AfterDeployment(stored, spec).Spec : spec;
        return [.. SpecWarnings.Of(applied with { Name = stored.Spec.Name }, before) ?? [], .. warnings];
    }

    /// <param name="isSingle">"stack rm" removes services by full ID, which skips the check for dependents in the same
    /// stack. A client that removes only this service sets this flag. Removing it by name enables that check.</param>
    /// <returns>the warnings</returns>
    public static Task<IReadOnlyList<string>> RemoveAsync(
        ManagerContext manager, string target, bool isSingle, CancellationToken ct) =>
        ServiceWrites.RemoveAsync(manager, isSingle ? Lookups.Service(manager.State, target).Spec.Name : target, ct);

    /// <summary>The dry run of an update.</summary>
    public ServiceComparison Compare(string target, ServiceSpecDto body, bool isDeployment)
    {
        var old = Lookups.Service(manager.State, target);
        var spec = Complete(body, manager.State, old);
        var (state, next) = ServiceWrites.PlanUpdate(manager, old, spec, isDeployment);
        return new(spec, state, old, next);
    }

    /// <summary>The dry run of a creation.</summary>
    public async Task<PlacementPlanDto> PlaceAsync(ServiceSpecDto body, bool skipsAdmission, CancellationToken ct)
    {
        var spec = SpecOf(body, stored: null);
        await manager.PathSearch.ExamineNewAsync(manager, spec, stored: null, ct);
        var (plan, changes, defaults, after, id) =
            ServiceWrites.Plan(manager, spec, await UsagePlacement.ReadAsync(manager, [spec], ct));
        var specWarnings = SpecWarnings.Of(spec, manager.State);
        var admissionWarnings = skipsAdmission ? [] : await AdmissionEndpoint.WarningsAsync(manager, changes, ct);
        var closed = Wire.OrNull([.. FirewallAdvice.Warnings(after, id)]);
        var warnings = Wire.OrNull([.. specWarnings ?? [], .. admissionWarnings, .. closed ?? []]);
        return ExplainMapper.ToDto(plan, warnings) with { Defaults = defaults, ClosedPorts = closed };
    }

    private static ServiceSpec Complete(ServiceSpecDto body, StateSnapshot state, Service stored)
    {
        OmittedFields.Restore(body, stored.Spec); // Docker's clients omit the fields that they do not know
        AutoscaleRequests.KeepReplicaCount(body, state, stored);
        return SpecOf(body, stored.Spec);
    }

    /// <summary>Only requests are checked for such labels, because rollbacks and copies reuse stored ones.</summary>
    private static ServiceSpec SpecOf(ServiceSpecDto body, ServiceSpec? stored)
    {
        var spec = ServiceSpecMapper.FromDto(body);
        TextChecks.RequireEffective(IneffectiveLabels.Of(spec, stored));
        return spec;
    }

    private string[] StoredWarnings(ServiceId id, ServiceSpec? previous) =>
    [
        .. manager.State.Service(id) is { } service && service.Spec.Template.HasMounts()
            ? PathWarnings.AfterWrite(manager.State, service, previous, manager.PathSearch.Known)
            : [],
        .. FirewallAdvice.Warnings(manager.State, id),
        .. previous is null && manager.State.Service(id) is { } created ? SpecWarnings.OfNew(created.Spec) : [],
    ];
}

/// <param name="Requested">the request's spec, with the fields that it omits</param>
/// <param name="State">after the update</param>
internal sealed record ServiceComparison(ServiceSpec Requested, StateSnapshot State, Service Old, Service Next)
{
    public ServiceChangeDto ToDto(IReadOnlyList<string>? warnings) => RevisionMapper.ToDto(State, Old, Next, warnings);
}

/// <summary>The parameters of a service update.</summary>
/// <param name="RegistryAuth">the request's credentials; null keeps the stored ones, and empty removes them</param>
/// <param name="IsDeployment">resumes a paused rollout, and never promotes a canary</param>
internal sealed record ServiceUpdateOptions(
    string? RegistryAuth, bool UsesPreviousAuth, bool RollsBack, bool IsDeployment)
{
    /// <summary><c>docker service update</c> does so unless it sends credentials, but <c>docker stack deploy</c> never
    /// does.</summary>
    public bool NamesAuthSource { get; init; }

    /// <param name="argument">returns a query argument; empty if it is absent</param>
    public static ServiceUpdateOptions Parse(Func<string, string> argument, string? registryAuth)
    {
        return new(
            registryAuth, Is("registryAuthFrom", "previous-spec", otherwise: "spec"),
            Is("rollback", "previous", otherwise: "none"), QueryArguments.IsTrue(argument("deploy")))
        {
            NamesAuthSource = argument("registryAuthFrom").Length > 0,
        };

        bool Is(string name, string expected, string otherwise)
        {
            var value = argument(name);
            return value.Length == 0 || value == expected || value == otherwise
                ? value == expected
                : throw ApiException.Bad($"unrecognized {name} parameter: '{value}'");
        }
    }

    public Func<Service, string> RegistryAuthFor(bool omitsPod) => RegistryAuth switch
    {
        // The omitted sidecars and init containers keep their credentials.
        "" when omitsPod => service => RegistryCredentials.HeaderForAny(
            service.Spec.Template.PodContainers().Select(one => one.Container.Image), service.RegistryAuth),
        { } header => _ => header,
        null => service => UsesPreviousAuth ? service.PreviousRegistryAuth : service.RegistryAuth,
    };
}
