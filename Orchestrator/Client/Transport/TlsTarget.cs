namespace Orchestrator.Client.Transport;

/// <summary>The managers of one cluster, and the credential for them.</summary>
/// <param name="Hosts"><c>host:port</c>, in the order of preference</param>
/// <param name="CaCertificate">PEM; the only trusted CA</param>
internal sealed record TlsTarget(IReadOnlyList<string> Hosts, string CaCertificate)
{
    /// <summary>In every manager's certificate, so that any address of a manager can be verified.</summary>
    public const string ServerName = "swarmnet-api";

    /// <summary>Null if the settings come from the environment.</summary>
    public string? Context { get; init; }

    /// <summary>PEM, as is <see cref="Key"/>.</summary>
    public string? Certificate { get; init; }

    public string? Key { get; init; }

    /// <summary>Called for each request, because tokens are renewed.</summary>
    public Func<CancellationToken, Task<string?>> Token { get; init; } = _ => Task.FromResult<string?>(null);

    public string? CredentialHint { get; init; }

    /// <summary>A cheap route that succeeds only on a manager with a quorum.</summary>
    public string HealthPath { get; init; } = "/_ping";
}
