namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>A Docker engine's address. Only <c>unix:///path</c> is supported.</summary>
public sealed record DockerEndpoint
{
    public const string Default = "unix:///var/run/docker.sock";

    private const string Scheme = "unix://";

    /// <summary>The kernel's limit for a socket path, without the terminating zero.</summary>
    internal const int MaxPathBytes = 107;

    private DockerEndpoint(string path) => Path = path;

    public string Path { get; }

    /// <exception cref="FormatException">with a message for the user</exception>
    public static DockerEndpoint Parse(string text)
    {
        var path = text.StartsWith(Scheme, StringComparison.Ordinal) ? text[Scheme.Length..] : "";
        if (!path.StartsWith('/') || path.Contains('\0'))
            throw new FormatException(
                $"'{text}' is not the address of a Docker engine: it must be unix:///path, for example {Default}");
        if (System.Text.Encoding.UTF8.GetByteCount(path) > MaxPathBytes)
            throw new FormatException(
                $"the socket path in '{text}' is too long: the kernel allows {MaxPathBytes} bytes");
        return new DockerEndpoint(path);
    }

    public override string ToString() => Scheme + Path;

    internal ValueTask<Stream> ConnectAsync(CancellationToken ct) => SocketCalls.ConnectUnixAsync(Path, ct);
}
