using Orchestrator.Core.Access;
using Orchestrator.Manager.Api.Audit;
using Orchestrator.Manager.Api.Http;
using Orchestrator.Manager.Api.Services;
using static Orchestrator.Manager.Api.Deployments.ObjectWrite;

namespace Orchestrator.Manager.Api.Deployments;

/// <summary>A write on behalf of a caller, with its place in the order of a deployment or rollback.</summary>
/// <param name="Caller">in the write's namespace</param>
internal record DeploymentWrite(ObjectWrite Operation, Caller Caller)
{
    private int? _size;

    public string Name => Operation.Name;

    /// <summary>Empty for the default namespace.</summary>
    public string Namespace => Namespaces.ToStored(Caller.Namespace);

    public WritePhase Phase { get; init; }

    /// <summary>The indexes of earlier writes that must precede this one.</summary>
    public IReadOnlyList<int> After { get; init; } = [];

    /// <summary>Selects the errors that do not fail the deployment; null if all do.</summary>
    public Func<ApiException, bool>? Tolerates { get; init; }

    /// <summary>Added to the message of a <see cref="Denial"/>.</summary>
    public string? Purpose { get; init; }

    /// <summary>Of the latest run that has succeeded.</summary>
    public WriteResult Result { get; private set; } = new();

    /// <summary>Decided from the caller's roles alone. A denied write must neither read nor change the state. The
    /// update of a service begins with a comparison, and needs its own permission only if there is a change.</summary>
    public ApiException? Denial =>
        DenialOf(Caller, Operation is UpdateService ? new(Verb.Plan, "service") : Operation.Route.Permission, Purpose);

    /// <returns>null if the caller has the permission</returns>
    public static ApiException? DenialOf(Caller caller, Permission permission, string? purpose = null) =>
        caller.Has(permission)
            ? null
            : ApiException.Forbidden(caller.DenialMessage(permission) + (purpose is null ? "" : $": {purpose}"));

    /// <summary>Called repeatedly, on different states.</summary>
    public async Task RunAsync(ManagerContext dryRun, CancellationToken ct)
    {
        if (Denial is { } denial)
            throw denial;
        var (permission, line) = Operation.Route;
        var manager = dryRun.For(Caller, permission);
        manager.RequireNamespace();
        // No URL has an empty name. For a backup policy, it would select the cluster's own.
        if (Name.Length == 0 && line.Contains("{name}", StringComparison.Ordinal))
            throw ApiException.Bad($"Name is required to {Operation.Action} {Operation.Kind}");
        if (Operation is ServiceWrite { ShowsValues: true })
            VariableValues.RequireVisible(Caller);
        if ((_size ??= Operation.SerializeContent().Length) > RequestBody.Limit)
            throw RequestBody.TooLarge(RequestBody.Limit);
        var before = manager.Store.Current;
        Result = await new WriteRunner(manager, ct).RunAsync(Operation);
        if (manager.IsSubmission && permission.Verb == Verb.Update && Operation is not UpdateService)
            Result = Result with { IsSkipped = !ChangeEffects.AnyBetween(before, manager.Store.Current) };
    }

    /// <summary>Lets the caller act on the object without <see cref="RunAsync"/>.</summary>
    /// <returns>null unless the write removes an object of this state, and is not denied</returns>
    public IStoreObject? RemovedFrom(StateSnapshot state)
    {
        if (Operation is not Removal removal || Denial is not null)
            return null;
        state = state.In(Namespace);
        return removal switch
        {
            RemoveService => state.ServiceNamed(Name),
            RemoveServiceName => state.Named(StoredKinds.ServiceNames, Name),
            RemoveFile file => file.FileKind.Named(state, Name),
            RemoveBackupPolicy => state.BackupPolicyNamed(Namespace, Name),
        };
    }

    /// <summary>The audit entry that the write would get on its own route.</summary>
    public AuditPart ToAuditPart(int status) => new(
        Operation.Route.Permission, Caller.Namespace, Name,
        Operation.Route.Line.Replace("{name}", Name, StringComparison.Ordinal), status);
}

internal enum WritePhase
{
    Change,

    /// <summary>Removals. They follow the changes, unless a change needs something that a removal releases.</summary>
    Prune,

    /// <summary>Cleanup after all other phases, such as the removal of secrets and configs.</summary>
    Finish,
}
