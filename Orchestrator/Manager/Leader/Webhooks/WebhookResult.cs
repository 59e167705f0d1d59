namespace Orchestrator.Manager.Leader.Webhooks;

/// <param name="Status">the HTTP status; 0 if there was no response</param>
/// <param name="Error">empty if the event was accepted</param>
internal sealed record WebhookResult(int Status, string Error)
{
    private const int MaxLength = 200;

    public bool IsAccepted => Error.Length == 0;

    /// <summary>The start of the HTTP response; empty if it was not read. Never stored.</summary>
    public string Body { get; init; } = "";

    public TimeSpan RetryAfter { get; init; }

    /// <summary>The failure is known to concern the receiver and not the event, so no event may overtake it.</summary>
    public bool IsOutage { get; init; }

    public static WebhookResult Outage(string error) => new(0, Truncate(error)) { IsOutage = true };

    /// <summary>Errors are stored, so text from a receiver must be bounded.</summary>
    public static string Truncate(string error) => error.Length > MaxLength ? $"{error[..MaxLength]}…" : error;
}
