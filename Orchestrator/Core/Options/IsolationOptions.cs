using static Orchestrator.Core.Options.OptionTypes;

namespace Orchestrator.Core.Options;

/// <summary>The <see cref="ServiceOptions"/> for container runtimes and a cloud's metadata service.</summary>
public static class IsolationOptions
{
    public static readonly ServiceOption<string> Runtime = new(
        "swarmnet.container-runtime", Name(IsRuntimeName, "the name of a runtime of the Docker engine, such as runsc"))
    {
        Flag = "--runtime",
        Help = "Container runtime of the Docker engine, such as runsc; tasks run only on nodes that have it",
        ReplacesTasks = true,
    };

    public static readonly ServiceOption<bool?> CloudMetadata = new(
        "swarmnet.cloud-metadata", Optional(Choice([("allow", true), ("deny", false)])))
    {
        Flag = "--cloud-metadata",
        Help = "Access to a cloud's metadata service; if not set, denied outside the namespace default",
    };

    public static ServiceOption[] All => [Runtime, CloudMetadata];

    private static bool IsRuntimeName(string text) =>
        text.Length is > 0 and <= 128 && text.All(c => char.IsAsciiLetterOrDigit(c) || c is '.' or '_' or '-');
}
