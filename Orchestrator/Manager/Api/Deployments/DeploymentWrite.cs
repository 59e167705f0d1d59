using System.Text.Json;

namespace Orchestrator.Manager.Api.Deployments;

/// <summary>One API request of a stack deployment, which creates, updates or removes an object.</summary>
/// <param name="Name">the object's name, as in <see cref="ApiException.ConflictsWith"/></param>
/// <param name="RunAsync">performs the write; called repeatedly, on different states</param>
internal sealed record DeploymentWrite(string Name, Func<ManagerContext, Task> RunAsync)
{
    /// <summary>Empty for the default namespace.</summary>
    public string Namespace { get; init; } = "";

    /// <summary>With <see cref="Body"/>, it describes the write for the <see cref="PlanIdentity"/>.</summary>
    public string Action { get; init; } = "";

    public JsonElement? Body { get; init; }

    public string Phase { get; init; } = DeploymentPhases.Change;

    /// <inheritdoc cref="DeploymentRequestDto.After"/>
    public IReadOnlyList<int> After { get; init; } = [];

    /// <inheritdoc cref="DeploymentRequestDto.Optional"/>
    public bool IsOptional { get; init; }

    /// <summary>A kind of <see cref="StackChangeDto"/>; null unless the write is a removal. It lets the commit act
    /// on the object without <see cref="RunAsync"/>, so it must be null for a denied optional removal.</summary>
    public string? RemovedKind { get; init; }

    /// <returns>null unless the write removes an object of this state</returns>
    public IStoreObject? RemovedFrom(StateSnapshot state)
    {
        state = state.In(Namespace);
        return RemovedKind switch
        {
            StackChangeDto.Service => state.ServiceNamed(Name),
            StackChangeDto.ServiceName => state.Named(StoredKinds.ServiceNames, Name),
            StackChangeDto.Secret => state.SecretNamed(Name),
            StackChangeDto.Config => state.ConfigNamed(Name),
            StackChangeDto.BackupPolicy => state.BackupPolicyNamed(Namespace, Name),
            _ => null,
        };
    }
}
