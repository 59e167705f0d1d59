using Orchestrator.Client.Commands;

namespace Orchestrator.Client.Contexts;

/// <summary>Reads a certificate, key, token or context archive. The path <c>-</c> is standard input.</summary>
internal static class CredentialFile
{
    private const int MaxBytes = 1 << 20;

    /// <param name="source">the flag or variable that names the file</param>
    public static string ReadText(CliContext context, string path, string source) =>
        Read(context, path, source, bytes => TextFile.Decode(bytes).Trim());

    /// <returns>null without the flag; empty for an empty path, which clears the setting</returns>
    public static string? ReadFlag(Invocation cli, string flag)
    {
        var path = cli.Text(flag);
        if (string.IsNullOrEmpty(path))
            return path;
        var text = ReadText(cli.Context, path, flag);
        return text.Length > 0 ? text : throw CliException.Usage($"{flag}: the file is empty");
    }

    /// <param name="parse">may throw a <see cref="FormatException"/></param>
    public static T Read<T>(CliContext context, string path, string source, Func<byte[], T> parse)
    {
        if (path.Contains("-----BEGIN", StringComparison.Ordinal))
            throw CliException.Usage($"{source} takes the path of a file, not its content");
        return UserFile.Read(path == "-" ? "standard input" : path, source, () =>
        {
            using var file = path == "-"
                ? context.OpenInput()
                : context.OpenFile(Path.GetFullPath(path, context.Folder));
            var bytes = new byte[MaxBytes + 1];
            var length = file.ReadAtLeast(bytes, bytes.Length, throwOnEndOfStream: false);
            return length <= MaxBytes ? parse(bytes[..length]) : throw new FormatException("it is larger than 1 MiB");
        });
    }
}
