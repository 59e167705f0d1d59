namespace Orchestrator.Model.Options;

/// <summary>The <see cref="ServiceOptions"/> for allow-lists and bandwidth limits.</summary>
public static class NetworkPolicyOptions
{
    internal static ServiceOption[] All => [];
}
