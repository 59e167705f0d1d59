using Orchestrator.Core.Primitives.Archives;

namespace Orchestrator.NodeAgent.Discovery;

/// <summary>Reads small text files named in settings, on each use, so they may appear or change later.</summary>
internal static class SettingFile
{
    private const int MaxBytes = 1024 * 1024;

    /// <param name="purpose">names the file in errors, such as "the join token file"</param>
    /// <exception cref="DiscoveryException">it is missing, unreadable, too large or not text</exception>
    public static string Read(string path, string purpose)
    {
        if (IsSpecial(path))
            throw new DiscoveryException($"{purpose} {path} is a pipe, a socket or a device: use a regular file");
        try
        {
            using var file = File.OpenRead(path);
            using var content = new MemoryStream();
            Span<byte> buffer = stackalloc byte[4096];
            while (file.Read(buffer) is > 0 and var count)
            {
                content.Write(buffer[..count]);
                if (content.Length > MaxBytes)
                    throw new DiscoveryException($"{purpose} {path} is larger than 1 MiB");
            }
            return TextFile.Decode(content.ToArray());
        }
        catch (Exception e) when (e is FileNotFoundException or DirectoryNotFoundException)
        {
            throw new DiscoveryException($"{purpose} {path} does not exist");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or FormatException)
        {
            var reason = Directory.Exists(path) ? "it is a directory" : e.Message;
            throw new DiscoveryException($"{purpose} {path} cannot be read: {reason}");
        }
    }

    /// <summary>A file of one line, without surrounding white space.</summary>
    /// <inheritdoc cref="Read"/>
    public static string ReadSecret(string path, string purpose) => Read(path, purpose).Trim() switch
    {
        "" => throw new DiscoveryException($"{purpose} {path} is empty"),
        var text when text.Any(char.IsControl) =>
            throw new DiscoveryException($"{purpose} {path} must contain one line and nothing else"),
        var text => text,
    };

    /// <summary>Changes when the file, or the target of its link, is written, replaced, created or removed.</summary>
    public static (DateTime Written, long Length) Stamp(string path)
    {
        if (IsSpecial(path))
            return default;
        try
        {
            using var file = File.OpenHandle(path);
            return (File.GetLastWriteTimeUtc(file), RandomAccess.GetLength(file));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or NotSupportedException)
        {
            return default;
        }
    }

    /// <summary>Opening a named pipe would wait indefinitely for a writer.</summary>
    private static bool IsSpecial(string path)
    {
        try
        {
            return FileCalls.Stat(path, followsLink: true)?.Kind == PathKind.Special;
        }
        catch (IOException)
        {
            return false; // opening the file reports the cause
        }
    }
}
