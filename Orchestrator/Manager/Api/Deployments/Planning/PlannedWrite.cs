namespace Orchestrator.Manager.Api.Deployments.Planning;

/// <summary>One API request of a planned deployment.</summary>
internal sealed record PlannedWrite : DeploymentRequestDto
{
    /// <summary>For an error, with its location in the files.</summary>
    public required string Subject { get; set; }

    /// <summary>How the plan shows the request; null if it does not.</summary>
    public StackChangeDto? Change { get; set; }

    /// <summary>Null unless the request creates or updates a desired service.</summary>
    public ServiceChange? Service { get; set; }

    /// <summary>The planner has limited the request to what the caller may do, so its route's permission is waived.
    /// </summary>
    public bool IsAuthorized { get; set; }

    /// <summary>Selects the errors that do not fail the deployment; null if all do.</summary>
    public Func<ApiException, bool>? Tolerates { get; set; }

    /// <summary>Adds advice to an error, or gives it the status whose exit code scripts expect.</summary>
    public Func<ApiException, (int Status, string? Fix)>? Explain { get; set; }
}
