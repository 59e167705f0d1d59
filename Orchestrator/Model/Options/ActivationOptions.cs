namespace Orchestrator.Model.Options;

/// <summary>The <see cref="ServiceOptions"/> for requests that wait for a service without tasks.</summary>
public static class ActivationOptions
{
    internal static ServiceOption[] All => [];
}
