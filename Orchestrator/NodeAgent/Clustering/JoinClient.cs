using System.Net.Http.Headers;
using Orchestrator.Core.Security;
using Orchestrator.Core.Serialization;
using Orchestrator.Core.Transport;

namespace Orchestrator.NodeAgent.Clustering;

/// <summary>
/// Sends a host's requests to join, renew and leave, and to attach containers to networks. Any manager can be called: a
/// follower returns a leader hint, and the request restarts there, including the CA check. The client is stateless,
/// and a failure leaves nothing to clean up. Every failure is a <see cref="JoinException"/>.
/// </summary>
public sealed class JoinClient(TimeProvider clock)
{
    /// <summary>The total timeout of a request, including redirects to the leader.</summary>
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(5);

    /// <summary>A join needs two connections and a Raft commit, and no loop retries it. An unreachable manager still
    /// fails sooner, by the connect timeout.</summary>
    private static readonly TimeSpan JoinTimeout = TimeSpan.FromMinutes(1);

    private const int MaxResponseBytes = 64 * 1024;

    /// <summary>Allows for a concurrent leader change, but ends a redirect loop between managers.</summary>
    private const int MaxRedirects = 2;

    /// <summary>Compares the manager's CA with the token's digest before any of the token's secret is sent.</summary>
    /// <param name="manager"><c>ip:port</c></param>
    public Task<NodeIdentity> JoinAsync(string manager, JoinToken token, JoiningHost host, CancellationToken ct) =>
        CallLeaderAsync(manager, async (address, timed) =>
        {
            using var ca = await ClusterCa.FetchAsync(new Uri($"https://{address}"), token, timed);
            using var key = new KeyAndRequest();
            var request = new JoinRequest
            {
                Token = token.Reveal(),
                CertificateRequest = key.RequestPem,
                Hostname = host.Hostname,
                Availability = host.Availability,
                IdempotencyKey = host.IdempotencyKey,
                Former = host.Former is { } former ? Rejoining.Prove(former, key.RequestPem, host.IsMember) : null,
                Network = host.Network,
            };
            var connector = ClusterConnector.ForJoining(ca, clock);
            var body = RecordSerializer.Serialize(request);
            var reply = await PostAsync(connector, address, ClusterPaths.Join, body, timed);
            return key.Complete(Read(reply).Certificate, ca.ExportCertificatePem());
        }, ct, JoinTimeout);

    /// <summary>Requests the next certificate, for a new key. The current one is valid until it expires.</summary>
    public Task<NodeIdentity> RenewAsync(string manager, LiveIdentity identity, CancellationToken ct) =>
        CallLeaderAsync(manager, async (address, timed) =>
        {
            using var key = new KeyAndRequest();
            var body = RecordSerializer.Serialize(new RenewRequest { CertificateRequest = key.RequestPem });
            var connector = ClusterConnector.ForNode(identity, clock);
            var reply = await PostAsync(connector, address, ClusterPaths.Renew, body, timed);
            return key.Complete(Read(reply).Certificate, string.Join('\n', identity.Current.RootPems));
        }, ct);

    /// <summary>Requests what the node missed of CA rotations. The caller must verify the response.</summary>
    internal Task<CatchUpResponse> CatchUpAsync(string manager, NodeIdentity identity, CancellationToken ct) =>
        CallLeaderAsync(manager, async (address, timed) =>
        {
            var request = RecordSerializer.Serialize(new CatchUpRequest { Certificate = identity.CertificatePem });
            var reply = await PostAsync(ClusterConnector.Unverified(), address, ClusterPaths.CatchUp, request, timed);
            return RecordSerializer.Deserialize<CatchUpResponse>(reply);
        }, ct);

    /// <summary>Reports that this node is leaving. If that fails, the managers detect a heartbeat timeout.</summary>
    public Task LeaveAsync(string manager, LiveIdentity identity, CancellationToken ct) =>
        CallAsync(ClusterPaths.Leave, manager, identity, [], ct);

    /// <summary>Reports that this host could not complete its join. If that fails, its node stays listed.</summary>
    public Task WithdrawAsync(string manager, LiveIdentity identity, CancellationToken ct) =>
        CallAsync(ClusterPaths.Withdraw, manager, identity, [], ct);

    /// <summary>Requests an address on an attachable network for a standalone container.</summary>
    public Task<AssignedNetwork> AttachAsync(
        string manager, LiveIdentity identity, AttachRequest request, CancellationToken ct) =>
        CallAsync(
            ClusterPaths.Attach, manager, identity, RecordSerializer.Serialize(request),
            static reply => RecordSerializer.Deserialize<AssignedNetwork>(reply), ct);

    public Task<byte[]> DetachAsync(
        string manager, LiveIdentity identity, DetachRequest request, CancellationToken ct) =>
        CallAsync(ClusterPaths.Detach, manager, identity, RecordSerializer.Serialize(request), ct);

    /// <summary>Checks whether services use the volumes or images that a Docker request on this node names.</summary>
    public Task<EngineUse> ReadEngineUseAsync(
        string manager, LiveIdentity identity, EngineUseRequest request, CancellationToken ct) =>
        CallLeaderAsync(manager, async (address, timed) =>
        {
            var (connector, body) = (ClusterConnector.ForNode(identity, clock), RecordSerializer.Serialize(request));
            return RecordSerializer.Deserialize<EngineUse>(
                await PostAsync(connector, address, ClusterPaths.EngineUse, body, timed, EngineUseRequest.MaxBytes));
        }, ct);

    public Task<byte[]> ReportDeletedVolumesAsync(
        string manager, LiveIdentity identity, DeletedVolumesReport report, CancellationToken ct) =>
        CallLeaderAsync(manager, (address, timed) =>
        {
            var (connector, body) = (ClusterConnector.ForNode(identity, clock), RecordSerializer.Serialize(report));
            return PostAsync(connector, address, ClusterPaths.DeletedVolumes, body, timed);
        }, ct, DeletedVolumesReport.ConfirmationTimeout + RequestTimeout);

    private Task<byte[]> CallAsync(
        string path, string manager, LiveIdentity identity, byte[] body, CancellationToken ct) =>
        CallAsync(path, manager, identity, body, static reply => reply, ct);

    private Task<T> CallAsync<T>(
        string path, string manager, LiveIdentity identity, byte[] body, Func<byte[], T> read, CancellationToken ct) =>
        CallLeaderAsync(manager, async (address, timed) =>
            read(await PostAsync(ClusterConnector.ForNode(identity, clock), address, path, body, timed)), ct);

    private static JoinResponse Read(byte[] reply) => RecordSerializer.Deserialize<JoinResponse>(reply);

    private static async Task<byte[]> PostAsync(
        ClusterConnector connector, string manager, string path, byte[] body, CancellationToken ct,
        int maxResponseBytes = MaxResponseBytes)
    {
        using var client = connector.CreateClient(Timeout.InfiniteTimeSpan, maxResponseBytes);
        client.BaseAddress = new Uri($"https://{manager}");
        using var content = new ByteArrayContent(body);
        content.Headers.ContentType = new MediaTypeHeaderValue(ClusterPaths.BodyType);
        using var response = await client.PostAsync(new Uri(path, UriKind.Relative), content, ct);
        return response.IsSuccessStatusCode
            ? await response.Content.ReadAsByteArrayAsync(ct)
            : throw JoinProblems.Rejection(
                client.BaseAddress.Authority, response, await response.Content.ReadAsStringAsync(ct));
    }

    private async Task<T> CallLeaderAsync<T>(
        string manager, Func<string, CancellationToken, Task<T>> call, CancellationToken ct, TimeSpan? timeout = null)
    {
        var started = clock.GetTimestamp();
        using var deadline = new Deadline(timeout ?? RequestTimeout, clock, ct);
        var address = manager;
        for (var redirects = 0; ; redirects++)
        {
            try
            {
                return await call(address, deadline.Token);
            }
            catch (Exception e) when (!ct.IsCancellationRequested
                && JoinProblems.Of(address, e, clock.GetElapsedTime(started)) is { } problem)
            {
                if (problem.Leader.Length == 0 || redirects == MaxRedirects)
                    throw problem;
                address = problem.Leader;
            }
        }
    }
}

public sealed record JoiningHost(string Hostname, Availability Availability, string IdempotencyKey = "")
{
    /// <summary>The host's previous worker identity, if it is rejoining.</summary>
    public NodeIdentity? Former { get; init; }

    /// <inheritdoc cref="FormerIdentity.IsRequired"/>
    public bool IsMember { get; init; }

    public JoiningNetwork? Network { get; init; }
}
