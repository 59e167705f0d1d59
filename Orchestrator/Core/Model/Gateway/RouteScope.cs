namespace Orchestrator.Core.Model;

/// <summary>The gateway policy for a path prefix, like an nginx location. Each host has one with no path.</summary>
[MessagePackObject]
public sealed record RouteScope
{
    /// <summary>A <see cref="HttpRoute.Host"/>; empty for all hosts without scopes of their own.</summary>
    [Key(0)] public string Host { get; init; } = "";

    [Key(1)] public string Path { get; init; } = "";

    [Key(2)] public GatewayPolicy Policy { get; init; } = new();
}

/// <summary>A service that approves each request before it is forwarded.</summary>
[MessagePackObject]
public sealed record ForwardAuth
{
    /// <summary>Null if it is missing or may not be called. All requests are then refused.</summary>
    [Key(0)] public AuthServer? Server { get; init; }

    /// <summary>Supplies the scheme, the Host header and the target. Its host is never resolved by DNS.</summary>
    [Key(1)] public required string Url { get; init; }

    [Key(2)] public ImmutableArray<string> Headers { get; init; } = [];

    /// <summary>If not empty, the status 401 becomes a redirect to this URL, which may have variables.</summary>
    [Key(3)] public string SignIn { get; init; } = "";
}

[MessagePackObject]
public sealed record AuthServer
{
    [Key(0)] public required ServiceId Service { get; init; }

    [Key(1)] public int Port { get; init; }
}

[MessagePackObject]
public sealed record ErrorPage
{
    /// <summary>0 for 502, 503 and 504.</summary>
    [Key(0)] public int Status { get; init; }

    [Key(1)] public required string Config { get; init; }
}

[MessagePackObject]
public sealed record GatewayPage
{
    [Key(0)] public required string Config { get; init; }

    [Key(1)] public ReadOnlyMemory<byte> Html { get; init; }
}
