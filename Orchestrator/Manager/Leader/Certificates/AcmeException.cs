namespace Orchestrator.Manager.Leader.Certificates;

/// <summary>An attempt failed. The message is stored and shown to users.</summary>
internal sealed class AcmeException(string message) : Exception(message)
{
    /// <summary>The CA's problem type without its prefix, such as <c>badNonce</c>; empty if there is none.</summary>
    public string Type { get; init; } = "";

    /// <summary>The HTTP status of the CA's rejection; 0 for other failures.</summary>
    public int Status { get; init; }

    public TimeSpan? RetryAfter { get; init; }

    /// <summary>The order may still be completed later.</summary>
    public bool IsTransient { get; init; }

    /// <summary>The CA could not fetch the challenge.</summary>
    public bool IsValidation { get; init; }

    public bool IsTimeout { get; init; }

    public bool IsRateLimit => Type == "rateLimited" || Status == 429;

    public AcmeException AsTransient() =>
        new(Message) { Type = Type, Status = Status, RetryAfter = RetryAfter, IsTransient = true };
}
