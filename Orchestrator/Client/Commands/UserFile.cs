namespace Orchestrator.Client.Commands;

internal static class UserFile
{
    /// <summary>Turns a missing, unreadable or malformed file into a usage error.</summary>
    /// <param name="content">completes "cannot read": <c>the passphrase</c></param>
    /// <param name="source">the path, after its flag if it has one</param>
    public static T Read<T>(string content, string source, Func<T> read)
    {
        try
        {
            return read();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or FormatException)
        {
            throw CliException.Usage($"cannot read {content}: {e.Message}", $"in {source}");
        }
    }

    /// <summary>Unlike <see cref="TextFile.Decode"/>, replaces invalid characters instead of failing.</summary>
    public static string DecodeLeniently(byte[] bytes)
    {
        using var reader = new StreamReader(new MemoryStream(bytes));
        return reader.ReadToEnd();
    }

    public static string NonEmpty(string text) =>
        text.Length > 0 ? text : throw new FormatException("the file is empty");
}
