using System.Net;
using System.Net.Sockets;
using System.Text;

namespace Orchestrator.Tests.Integration.Harness;

/// <summary>The result of a load run.</summary>
/// <param name="Failures">time (by the clock of the daemons' logs), target and reason of each failure</param>
/// <param name="Answers">the count of each distinct response</param>
internal sealed record LoadResult(
    int Count, ImmutableArray<string> Failures, ImmutableSortedDictionary<string, int> Answers);

/// <summary>
/// Open-loop HTTP load at a fixed rate, round-robin over the targets. Requests use either a new connection each, or
/// the keep-alive connections of several clients.
/// </summary>
internal sealed class SteadyLoad : IAsyncDisposable
{
    /// <summary>Not a multiple of the number of targets, so each client keeps a connection to each target.</summary>
    private const int KeepAliveClients = 10;

    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan Step = TimeSpan.FromMilliseconds(10);

    private readonly ImmutableArray<IPEndPoint> _targets;
    private readonly Func<int, IEnumerable<Request>> _prepare;
    private readonly CancellationTokenSource _stop = new();
    private readonly long _start = TimeProvider.System.GetTimestamp();
    private readonly Lock _lock = new();
    private readonly List<string> _failures = [];
    private readonly Dictionary<string, int> _answers = [];
    private readonly HttpClient[] _clients;
    private readonly Task<int> _run;

    private SteadyLoad(
        IEnumerable<IPEndPoint> targets, int aSecond, Func<int, IEnumerable<Request>> prepare, params HttpClient[] clients)
    {
        (_targets, _prepare, _clients) = ([.. targets], prepare, clients);
        _run = Task.Run(() => RunAsync(aSecond));
    }

    /// <returns>the response</returns>
    private delegate Task<string> Request(IPEndPoint target, CancellationToken ct);

    /// <summary>The number of responses so far.</summary>
    public int Answered
    {
        get
        {
            lock (_lock)
                return _answers.Values.Sum();
        }
    }

    private TimeSpan Elapsed => TimeProvider.System.GetElapsedTime(_start);

    /// <summary>Sends each request over a new connection and reads the response to the end.</summary>
    public static SteadyLoad Start(
        NetworkSpace from, IEnumerable<IPEndPoint> targets, int aSecond = 200, string path = "/ok", string? host = null)
    {
        var payload = Encoding.ASCII.GetBytes($"GET {path} HTTP/1.0\r\n{(host is null ? "" : $"Host: {host}\r\n")}\r\n");
        ImmutableArray<IPEndPoint> all = [.. targets];
        return new(all, aSecond, count => from.Tcp(count, all[0].AddressFamily)
            .Select(socket => new Request((target, ct) => GetAsync(socket, target, payload, ct))));
    }

    /// <summary>Clients that keep their connections as long as the server does.</summary>
    public static SteadyLoad StartKept(
        NetworkSpace from, IEnumerable<IPEndPoint> targets, int aSecond = 200, string path = "/ok", string? host = null)
    {
        var clients = new HttpClient[KeepAliveClients];
        for (var i = 0; i < clients.Length; i++)
        {
            clients[i] = from.Http(Limit, keepsConnection: true);
            clients[i].DefaultRequestHeaders.Host = host;
        }
        var next = 0;
        return new(targets, aSecond, count => Enumerable.Range(0, count).Select(_ => clients[next++ % clients.Length])
            .Select(client => new Request(async (target, ct) =>
                (await client.GetStringAsync(new Uri($"http://{target}{path}"), ct)).TrimEnd())), clients);
    }

    /// <summary>Waits for that many more responses, which therefore reflect earlier changes.</summary>
    public Task AnsweredMoreAsync(int count)
    {
        var enough = Answered + count;
        return Eventually.True($"{count} more answers", () => Answered >= enough);
    }

    /// <summary>Stops sending requests and waits for those in flight.</summary>
    public async Task<LoadResult> EndAsync()
    {
        await _stop.CancelAsync();
        return new(await _run, [.. _failures], _answers.ToImmutableSortedDictionary(StringComparer.Ordinal));
    }

    public async ValueTask DisposeAsync()
    {
        await EndAsync();
        foreach (var client in _clients)
            client.Dispose();
        _stop.Dispose();
    }

    private async Task<int> RunAsync(int aSecond)
    {
        var requests = new List<Task>();
        var maxPerStep = (int)Math.Ceiling(2 * aSecond * Step.TotalSeconds); // no burst after a machine stall
        using var timer = new PeriodicTimer(Step);
        while (!_stop.IsCancellationRequested)
        {
            var due = Math.Min((int)(Elapsed.TotalSeconds * aSecond) - requests.Count, maxPerStep);
            foreach (var request in _prepare(due))
                requests.Add(RunAsync(request, _targets[requests.Count % _targets.Length]));
            await timer.WaitForNextTickAsync();
        }
        await Task.WhenAll(requests);
        return requests.Count;
    }

    private async Task RunAsync(Request request, IPEndPoint target)
    {
        var began = TimeProvider.System.GetUtcNow();
        using var limit = new CancellationTokenSource(Limit);
        try
        {
            var answer = await request(target, limit.Token);
            lock (_lock)
                _answers[answer] = _answers.GetValueOrDefault(answer) + 1;
        }
        catch (Exception exception) when (exception is HttpRequestException or OperationCanceledException or IOException)
        {
            var why = exception is OperationCanceledException ? $"nothing for {Limit.TotalSeconds} s" : Reasons(exception);
            lock (_lock)
                _failures.Add($"{began:HH:mm:ss.fff}Z, {target}, {why}");
        }
    }

    private static string Reasons(Exception exception) =>
        exception.InnerException is { } inner ? $"{exception.Message} {Reasons(inner)}" : exception.Message;

    private static async Task<string> GetAsync(Socket socket, IPEndPoint target, byte[] payload, CancellationToken ct)
    {
        var step = "connecting";
        try
        {
            using (socket)
            {
                await socket.ConnectAsync(target, ct);
                step = "asking";
                await socket.SendAsync(payload, ct);
                step = "reading";
                var answer = await ReadAsync(socket, ct);
                return answer.Length > 0 ? answer : throw new IOException("it was closed without an answer");
            }
        }
        catch (Exception exception) when (exception is SocketException or OperationCanceledException)
        {
            var why = exception is SocketException ? exception.Message : "nothing happened for too long";
            throw new IOException($"{step}: {why}");
        }
    }

    /// <returns>the last line</returns>
    private static async Task<string> ReadAsync(Socket socket, CancellationToken ct)
    {
        var buffer = new byte[4096];
        var held = 0;
        while (held < buffer.Length && await socket.ReceiveAsync(buffer.AsMemory(held), ct) is > 0 and var read)
            held += read;
        return Encoding.ASCII.GetString(buffer, 0, held).TrimEnd().Split('\n')[^1];
    }
}
