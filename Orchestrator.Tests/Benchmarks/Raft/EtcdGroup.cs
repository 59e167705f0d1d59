using System.Buffers.Binary;
using System.Diagnostics;
using System.Net;
using System.Net.Http.Headers;

namespace Orchestrator.Tests.Benchmarks.Raft;

/// <summary>
/// Three members of etcd as three processes, with its defaults and mutual TLS between them; clients put over gRPC without
/// TLS.
/// </summary>
internal sealed class EtcdGroup : IAsyncDisposable
{
    private const int Members = 3;
    private const int Connections = 8;
    private const int Prefix = 5;
    private static readonly Uri Put = new("/etcdserverpb.KV/Put", UriKind.Relative);
    private static readonly MediaTypeHeaderValue Grpc = new("application/grpc");

    private readonly TemporaryDirectory _directory = new();
    private readonly List<Process> _members = [];
    private readonly int[] _ports = ReservedPort.Next(3 * Members); // for clients, for peers, and of the relays
    private readonly List<DistantSocket> _relays = [];
    private HttpClient[] _clients = [];

    private EtcdGroup()
    {
    }

    public static bool IsInstalled => Programs.Find("etcd") is not null;

    public IEnumerable<int> Pids => _members.Select(member => member.Id);

    /// <param name="roundTrip">between any two members</param>
    public static async Task<EtcdGroup> StartAsync(TimeSpan roundTrip = default)
    {
        var group = new EtcdGroup();
        try
        {
            PeerCertificates.Write(group._directory.Path, IPAddress.Loopback);
            for (var member = 0; member < Members && roundTrip > TimeSpan.Zero; member++)
                group._relays.Add(new DistantSocket(group._ports[(2 * Members) + member], group._ports[Members + member], roundTrip));
            for (var member = 0; member < Members; member++)
                group._members.Add(group.Launch(member));
            await group.ConnectToLeaderAsync(except: -1);
            return group;
        }
        catch
        {
            await group.DisposeAsync();
            throw;
        }
    }

    /// <summary>Completes when the leader, to which all clients are connected, has acknowledged the value.</summary>
    public async Task PutAsync(int client, int bytes)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, Put)
        {
            Version = HttpVersion.Version20,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
            Content = new ByteArrayContent(Message($"writer{client:D3}", new byte[bytes])),
        };
        request.Content.Headers.ContentType = Grpc;
        request.Headers.TE.Add(new TransferCodingWithQualityHeaderValue("trailers"));
        using var response = await _clients[client % Connections].SendAsync(request);
        await response.Content.ReadAsByteArrayAsync();
        if (!response.TrailingHeaders.TryGetValues("grpc-status", out var status) || status.Single() != "0")
            throw new AssertionException($"etcd does not put: {response}");
    }

    /// <summary>Freezes the leader until its successor has accepted a value.</summary>
    public async Task ReplaceFrozenLeaderAsync()
    {
        var frozen = await LeaderAsync(except: -1);
        Programs.Kill(_members[frozen].Id, "STOP");
        await ConnectToLeaderAsync(except: frozen);
        await PutAsync(client: 0, bytes: 1);
        Programs.Kill(_members[frozen].Id, "CONT");
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var client in _clients)
            client.Dispose();
        foreach (var member in _members)
        {
            Programs.Kill(member.Id);
            await member.WaitForExitAsync();
            member.Dispose();
        }
        foreach (var relay in _relays)
            await relay.DisposeAsync();
        _directory.Dispose();
    }

    private async Task ConnectToLeaderAsync(int except)
    {
        using var pause = new PeriodicTimer(TimeSpan.FromMilliseconds(20));
        int leader;
        while ((leader = await Eventually.Get("an answer of etcd", () => LeaderAsync(except), _ => true)) < 0)
            await pause.WaitForNextTickAsync();
        foreach (var client in _clients)
            client.Dispose();
        _clients = [.. Enumerable.Range(0, Connections).Select(_ => ClientOf(leader))];
    }

    private Process Launch(int member)
    {
        var (client, peer) = ($"http://127.0.0.1:{_ports[member]}", PeerUrl(member));
        var start = new ProcessStartInfo("/bin/sh",
        [
            "-c", $"exec \"$@\" >>'{_directory.Child($"log{member}")}' 2>&1 </dev/null", "sh", Programs.Find("etcd")!,
            "--name", $"m{member}", "--data-dir", _directory.Child($"m{member}"),
            "--listen-client-urls", client, "--advertise-client-urls", client,
            "--listen-peer-urls", $"https://127.0.0.1:{_ports[Members + member]}", "--initial-advertise-peer-urls", peer,
            "--initial-cluster", string.Join(',', Enumerable.Range(0, Members).Select(other => $"m{other}={PeerUrl(other)}")),
            "--peer-client-cert-auth", "--peer-trusted-ca-file", _directory.Child(PeerCertificates.Authority),
            "--peer-cert-file", _directory.Child(PeerCertificates.Certificate),
            "--peer-key-file", _directory.Child(PeerCertificates.Key),
        ]);
        return Process.Start(start)!;
    }

    private string PeerUrl(int member) => $"https://127.0.0.1:{_ports[((_relays.Count > 0 ? 2 : 1) * Members) + member]}";

    private HttpClient ClientOf(int member) => new(new SocketsHttpHandler())
    {
        BaseAddress = new Uri($"http://127.0.0.1:{_ports[member]}"),
    };

    /// <summary>The leader's index, or -1 if there is no leader.</summary>
    private async Task<int> LeaderAsync(int except)
    {
        foreach (var member in Enumerable.Range(0, Members).Where(member => member != except))
        {
            using var client = ClientOf(member);
            if ((await client.GetStringAsync("/metrics")).Contains("\netcd_server_is_leader 1"))
                return member;
        }
        return -1;
    }

    /// <summary>A <c>PutRequest</c> (1: key, 2: value) after the five-byte gRPC prefix.</summary>
    private static byte[] Message(string key, byte[] value)
    {
        var body = new MemoryStream();
        body.Write(new byte[Prefix]);
        Field(body, 1, System.Text.Encoding.UTF8.GetBytes(key));
        Field(body, 2, value);
        var message = body.ToArray();
        BinaryPrimitives.WriteInt32BigEndian(message.AsSpan(1), message.Length - Prefix);
        return message;
    }

    private static void Field(MemoryStream body, int number, byte[] bytes)
    {
        body.WriteByte((byte)((number << 3) | 2));
        var length = bytes.Length;
        for (; length >= 0x80; length >>= 7)
            body.WriteByte((byte)(length | 0x80));
        body.WriteByte((byte)length);
        body.Write(bytes);
    }
}
