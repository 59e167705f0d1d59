namespace Orchestrator.Model.Options;

/// <summary>The <see cref="ServiceOptions"/> for autoscaling.</summary>
public static class AutoscaleOptions
{
    internal static ServiceOption[] All => [];
}
