using Orchestrator.Core.Access;

namespace Orchestrator.Manager.Api.Deployments.Planning;

/// <summary>A write of a desired stack, with the texts that describe it to the caller.</summary>
/// <param name="Subject">for an error, with its location in the files</param>
internal sealed record PlannedWrite(ObjectWrite Operation, Caller Caller, string Subject)
    : DeploymentWrite(Operation, Caller)
{
    /// <summary>How the plan shows the write; null if it does not.</summary>
    public StackChangeDto? Change { get; init; }

    /// <summary>Null unless the write creates, updates or previews a desired service.</summary>
    public ServiceChange? Service { get; init; }

    /// <summary>Adds advice to an error, or gives it the status whose exit code scripts expect.</summary>
    public Func<ApiException, (int Status, string? Fix)>? Explain { get; init; }

    public bool WritesService => Operation is ObjectWrite.CreateService or ObjectWrite.UpdateService;
}
