using Orchestrator.Control.Stacks;
using Orchestrator.Core.Access;
using Orchestrator.Core.Serialization;
using Orchestrator.Manager.Api.Audit;
using Orchestrator.Manager.Api.Backups;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Http;
using Orchestrator.Manager.Api.Services;
using Orchestrator.Manager.Problems;

namespace Orchestrator.Manager.Api.Deployments;

/// <summary>One API request of a stack deployment, which is a batch of such requests. The route's operation runs on a
/// private copy of the state, and the changes of the whole batch are later committed as one transaction. A request's
/// action names its route by verb and object kind, such as <c>update secret</c>.</summary>
/// <param name="caller">in the request's namespace</param>
internal sealed class StagedRequest(ApiContext api, Caller caller, DeploymentRequestDto request, DeploymentDto batch)
{
    private DeploymentResultDto _result = new(); // of the latest run
    private ServiceSpecDto? _service;

    public string Name { get; } = request.Name ?? "";

    /// <summary>Decided from the caller's roles alone. A denied request must neither read nor change the state. The
    /// update of a service begins with a comparison, and needs its own permission only if there is a change.</summary>
    public ApiException? Denial { get; } = DeploymentRoutes.Actions.GetValueOrDefault(
        request.Action == DeploymentRoutes.UpdateService ? DeploymentRoutes.CompareService : request.Action ?? "")
        ?.DenialOf(caller);

    public string Namespace => Namespaces.ToStored(caller.Namespace);

    public bool WritesService => request.Action is DeploymentRoutes.CreateService or DeploymentRoutes.UpdateService;

    /// <inheritdoc cref="DeploymentRequestDto.Unchanged"/>
    public bool IsUnchanged => request is { Action: DeploymentRoutes.UpdateService, Unchanged: true };

    /// <summary>False for a request that creates or updates a namespace.</summary>
    public bool IsInNamespace => PermissionCatalog.IsNamespaced(Route.Permission);

    private DeploymentRoute Route => DeploymentRoutes.Find(request.Action ?? "");

    public DeploymentWrite ToWrite(CancellationToken ct) => new(Name, dryRun => RunAsync(dryRun, ct))
    {
        Namespace = Namespace, Action = request.Action ?? "", Body = request.Body,
        Phase = request.Phase ?? DeploymentPhases.Change, After = request.After ?? [],
        IsOptional = request.Optional,
        RemovedKind = Denial is null && request.Action?.Split(' ') is ["remove", var kind] ? kind : null,
    };

    /// <summary>The audit entry that the request would get on its own route.</summary>
    public AuditPart ToAuditPart(int status) => new(
        Route.Permission, caller.Namespace, Name, Route.Line.Replace("{name}", Name, StringComparison.Ordinal), status);

    /// <summary>Runs after the commit: adds the request to the audit log, and checks a new backup policy.</summary>
    public async Task CompleteAsync(ManagerContext manager, CancellationToken ct)
    {
        if (_result.Skipped || Route.Permission.Verb == Verb.Plan)
            return;
        manager.Audit?.Parts.Add(ToAuditPart(StatusCodes.Status200OK));
        if (request.Action != DeploymentRoutes.SetBackupPolicy)
            return;
        var scoped = manager with { Caller = caller };
        var state = scoped.State;
        if (state.BackupPolicyNamed(Namespace, Name) is { } policy)
            _result.Warnings = [.. await BackupDiagnosis.WarningsAsync(scoped, state, policy, ct)];
    }

    /// <summary>Call only for an accepted request, because the result reveals the service's changes.</summary>
    public DeploymentResultDto ResultBetween(StateSnapshot before, StateSnapshot after)
    {
        if (request.Action == DeploymentRoutes.UpdateService && before.In(Namespace).ServiceNamed(Name) is { } old
            && after.Service(old.Id) is { } next)
        {
            _result.Change = RevisionMapper.ToDto(
                after, old, next, warnings: null, batch.ShowValues && VariableValues.AreVisible(caller, Namespace));
            if (_result.Skipped) // "up to date" must not hide that a port is still closed
                _result.Warnings = Wire.OrNull([.. FirewallAdvice.Warnings(after.In(Namespace), next.Id)]);
            if (ManualRules.Describe(next) is { } kept)
                _result.Warnings = [.. _result.Warnings ?? [], kept];
        }
        // The removal may have run before the updates that drop the references to its service.
        if (request.Action == DeploymentRoutes.RemoveService && _result.Warnings is [_, ..]
            && before.In(Namespace).ServiceNamed(Name) is not null)
        {
            var broken = ServiceRemoval.BrokenDependents(before.In(Namespace), Name).Where(one => one.RemainsIn(after));
            _result.Warnings = Wire.OrNull([.. BrokenReferenceWarnings.Of(caller, broken)]);
        }
        return _result;
    }

    private async Task RunAsync(ManagerContext dryRun, CancellationToken ct)
    {
        if (Denial is not null)
            throw Denial;
        _result = IsUnchanged ? new() { Skipped = true } : await CallAsync(dryRun.For(caller, Route.Permission), ct);
    }

    private async Task<DeploymentResultDto> CallAsync(ManagerContext manager, CancellationToken ct)
    {
        manager.RequireNamespace();
        // No URL has an empty name. For a backup policy, it would select the cluster's own.
        if (Name.Length == 0 && Route.Line.Contains("{name}", StringComparison.Ordinal))
            throw ApiException.Bad($"Name is required to {request.Action}");
        if (batch.ShowValues && request.Action is DeploymentRoutes.UpdateService or DeploymentRoutes.CompareService)
            VariableValues.RequireVisible(caller);
        if (WritesService || Route.Permission.Verb == Verb.Plan)
            _service ??= RequestBody.ParseEmbedded(request.Body, WireJson.Default.ServiceSpecDto);
        var call = new StagedCall(manager, request, ct) { Api = api, WrittenService = _service };
        // A client would not send an unchanged service, so its update needs no authorization or review.
        if (request.Action == DeploymentRoutes.UpdateService
            && call.Services.Compare(Name, call.ServiceBody(), call.Flag("deploy")) is var comparison
            && comparison.ToDto(warnings: null).Changes.Count == 0 && !request.Force)
        {
            // The files may have taken over the access rules that a command has set.
            var (old, next) = (comparison.Old, comparison.Old with { RuleBaseline = comparison.Next.RuleBaseline });
            if (old.RuleBaseline is not null && !Canonical.Same(old, next) && Route.DenialOf(caller) is null)
                await manager.CommitAsync(_ => [Change.Update(next)], ct);
            return new() { Skipped = true };
        }
        if (request.Action == DeploymentRoutes.CreateService && batch.Placement)
            call.Result.Placement = DeploymentRoutes.Find(DeploymentRoutes.PlaceService).DenialOf(caller) is { } hidden
                ? throw hidden
                : await DeploymentRoutes.PlaceAsync(call);
        if (Route.DenialOf(caller) is { } denial)
            throw denial;
        await Route.RunAsync(call);
        return call.Result;
    }
}
