namespace Orchestrator.Client.Commands.Services;

/// <summary>Prints the defaults that the managers have chosen for a service, each with its reason.</summary>
internal static class ServiceDefaults
{
    public static void Write(TextWriter output, string prefix, IReadOnlyList<DefaultDto>? defaults)
    {
        foreach (var item in defaults ?? [])
            output.WriteLine($"{prefix}{item.Setting}: {item.Value} ({item.Reason})");
    }
}
