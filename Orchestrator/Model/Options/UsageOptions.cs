namespace Orchestrator.Model.Options;

/// <summary>The <see cref="ServiceOptions"/> for placement by usage.</summary>
public static class UsageOptions
{
    internal static ServiceOption[] All => [];
}
