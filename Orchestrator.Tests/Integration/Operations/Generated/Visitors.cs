using System.Collections.Concurrent;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;

namespace Orchestrator.Tests.Integration.Operations.Generated;

/// <param name="Status">0 if there was no response; the body is then the error</param>
internal sealed record Response(int Status, string Body)
{
    /// <summary>The application's version, which is the first word of its pages.</summary>
    public int? Version =>
        Status == 200 && int.TryParse(Body.Split(' ')[0], CultureInfo.InvariantCulture, out var number) ? number : null;

    public override string ToString() => $"{Status} {Body[..Math.Min(Body.Length, 200)].Trim()}";
}

/// <summary>Clients outside the cluster. They request every site from every host, and write to the database.</summary>
internal sealed class Visitors(Lab lab, Violations violations, string authority) : IAsyncDisposable
{
    public const string Shop = "shop.test", Database = "db.test", Tool = "tool.test", Edge = "edge.test";

    public static readonly string[] Sites = [Shop, Database, Tool, Edge];

    /// <summary>Longer than the gateway holds a request for a task that is being replaced.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(70);

    private readonly Dictionary<int, HttpClient> _clients =
        Hosts.Members.ToDictionary(host => host, host => CreateClient(lab, host, authority));

    private readonly Dictionary<string, Outage> _outages = Sites.ToDictionary(site => site, _ => new Outage());
    private readonly ConcurrentDictionary<int, bool> _versions = new();
    private readonly CancellationTokenSource _end = new();
    private Task _loops = Task.CompletedTask;
    private int _requests;

    /// <summary>The hosts in the load balancer's pool.</summary>
    public int[] Pool { get; set; } = Hosts.Members;

    public WriteLedger Ledger { get; } = new();

    public void Start() => _loops = Task.WhenAll(
        VisitAsync(Shop, "/"), VisitAsync(Shop, "/api/"), VisitAsync(Tool, "/"), VisitAsync(Edge, "/"),
        VisitAsync(Shop, "/admin/", isProtected: true), Ledger.WriteAsync(WriteAsync, _end.Token));

    /// <summary>Whether the shop has ever served this version.</summary>
    public bool HaveSeen(int version) => _versions.ContainsKey(version);

    /// <summary>Requests to these sites may fail until the returned action is called.</summary>
    public Action Excuse(params string[] sites)
    {
        Array.ForEach(sites, site => _outages[site].Begin());
        return () => Array.ForEach(sites, site => _outages[site].End());
    }

    public Task<Response> GetAsync(int host, string site, string path = "/") => ProbeAsync(host, $"https://{site}{path}");

    public Task<Response> GetHealthAsync(int host) => ProbeAsync(host, "http://node/.well-known/swarmnet-health");

    public Task<Response[]> GetFromAllAsync(string site, string path = "/") =>
        Task.WhenAll(Pool.Select(host => GetAsync(host, site, path)));

    public async ValueTask DisposeAsync()
    {
        Excuse(Sites)();
        await _end.CancelAsync();
        await _loops;
        _end.Dispose();
        foreach (var resource in _clients.Values.Concat<IDisposable>(_outages.Values))
            resource.Dispose();
    }

    private async Task<Response> ProbeAsync(int host, string url)
    {
        using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(4));
        return await SendAsync(host, HttpMethod.Get, url, limit.Token);
    }

    private async Task VisitAsync(string site, string path, bool isProtected = false)
    {
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(400));
        while (!_end.IsCancellationRequested && await timer.WaitForNextTickAsync())
        {
            var response = await RequestAsync(HttpMethod.Get, site, path, expected: isProtected ? 401 : 200);
            if (isProtected && response.Status == 200)
                violations.Add(Property.Availability, "a protected path is open", response.ToString());
            if (site == Shop && path == "/" && response.Version is { } version)
                _versions[version] = true;
        }
    }

    private async Task WriteAsync(int number)
    {
        var response = await RequestAsync(HttpMethod.Post, Database, $"/cgi-bin/write?{number}", expected: 200);
        if (response is not { Status: 200, Body: "ok" })
            throw new HttpRequestException(response.ToString());
    }

    private async Task<Response> RequestAsync(HttpMethod method, string site, string path, int expected)
    {
        var (pool, outage) = (Pool, _outages[site]);
        var host = pool[Interlocked.Increment(ref _requests) % pool.Length];
        var ended = outage.Ended;
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(ended, _end.Token);
        limit.CancelAfter(Patience);
        var response = await SendAsync(host, method, $"https://{site}{path}", limit.Token);
        if (response.Status != expected && !outage.IsActive && !ended.IsCancellationRequested
            && !_end.IsCancellationRequested)
            violations.Add(Property.Availability, $"a request to {site} failed", $"{path} at host{host}: {response}");
        return response;
    }

    private async Task<Response> SendAsync(int host, HttpMethod method, string url, CancellationToken ct)
    {
        try
        {
            using var request = new HttpRequestMessage(method, url);
            using var response = await _clients[host].SendAsync(request, ct);
            return new((int)response.StatusCode, await response.Content.ReadAsStringAsync(ct));
        }
        catch (Exception failure) when (failure is HttpRequestException or OperationCanceledException or IOException)
        {
            return new(0, failure.GetBaseException().Message);
        }
    }

    private static HttpClient CreateClient(Lab lab, int host, string authority)
    {
        var trust = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck,
        };
        trust.CustomTrustStore.ImportFromPem(authority);
        var handler = new SocketsHttpHandler
        {
            UseProxy = false,
            AllowAutoRedirect = false,
            ConnectTimeout = TimeSpan.FromSeconds(10),
            PooledConnectionLifetime = TimeSpan.FromSeconds(5),
            SslOptions = { CertificateChainPolicy = trust },
            ConnectCallback = ConnectAsync,
        };
        return new HttpClient(handler) { Timeout = Timeout.InfiniteTimeSpan };

        async ValueTask<Stream> ConnectAsync(SocketsHttpConnectionContext context, CancellationToken ct)
        {
            var socket = lab.Client.Tcp();
            try
            {
                await socket.ConnectAsync(IPAddress.Parse(lab.Address(host)), context.DnsEndPoint.Port, ct);
                return new NetworkStream(socket, ownsSocket: true);
            }
            catch
            {
                socket.Dispose();
                throw;
            }
        }
    }

    /// <summary>The periods in which a site may fail. They can overlap.</summary>
    private sealed class Outage : IDisposable
    {
        private CancellationTokenSource _ended = new();
        private int _active;

        public bool IsActive => Volatile.Read(ref _active) > 0;

        /// <summary>Cancels the requests that overlapped with a period, because they may hang.</summary>
        public CancellationToken Ended => _ended.Token;

        public void Dispose() => _ended.Dispose();

        public void Begin() => Interlocked.Increment(ref _active);

        public void End()
        {
            Interlocked.Exchange(ref _ended, new()).Cancel();
            Interlocked.Decrement(ref _active);
        }
    }
}
