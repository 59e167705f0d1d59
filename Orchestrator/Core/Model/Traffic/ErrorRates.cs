namespace Orchestrator.Core.Model;

/// <summary>When a proxy reports a service's error rate: in each of the last <see cref="Minutes"/>, at least
/// <see cref="Percent"/> of the requests have failed.</summary>
public static class ErrorRates
{
    public const int Percent = 5;

    /// <summary>Longer than the errors of a restart or a deployment last.</summary>
    public const int Minutes = 5;

    /// <summary>In all these minutes together. With fewer, one client could account for the rate.</summary>
    public const int MinErrors = 20;
}
