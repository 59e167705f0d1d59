using System.Net;

namespace Orchestrator.Manager.Leader.Certificates;

/// <param name="Random">in [0, 1); called from several threads</param>
internal sealed record CertificateContext(
    StateStore Store, IProposer Proposer, TimeProvider Time, Func<double> Random)
{
    /// <summary>Runs a <see cref="ChallengeCheck"/> for a host, account thumbprint and node addresses.</summary>
    public required Func<string, string, IPAddress[], CancellationToken, Task<string?>> CheckChallenge { get; init; }

    public required Func<AcmeSettings, HttpMessageHandler> CreateHandler { get; init; }

    /// <summary>A path, or a name to look up in <c>PATH</c> for each order.</summary>
    public string LegoProgram { get; init; } = "lego";

    public DateTimeOffset Now => Time.GetUtcNow();

    /// <exception cref="ProposalException">the changes may or may not be applied later</exception>
    public async Task<bool> ProposeAsync(IEnumerable<Change> changes, CancellationToken ct) =>
        (await Proposer.ProposeAsync(new Transaction { Changes = [.. changes], At = Now }, ct)).Accepted;
}
