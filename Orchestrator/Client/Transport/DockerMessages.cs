namespace Orchestrator.Client.Transport;

/// <summary>Interprets the errors for which Docker's API has only a text. Nothing else in the CLI matches on the text
/// of a server's error.</summary>
internal static class DockerMessages
{
    /// <summary>Docker sends no <see cref="ErrorDto.Code"/>. An import retries its version conflicts.</summary>
    public static string CodeOf(int status, string message) =>
        message.Contains("out of sequence", StringComparison.OrdinalIgnoreCase)
            ? ErrorCodes.VersionConflict
            : ErrorCodes.OfStatus(status);

    /// <summary>An unknown route has the same code as a missing object.</summary>
    public static bool IsUnknownRoute(CliException error) => error is { Status: 404, Message: "page not found" };

    /// <param name="error">the payload of an error frame in a log stream</param>
    public static bool IsIncompleteLog(ReadOnlySpan<byte> error) => error.StartsWith("incomplete log: "u8);
}
