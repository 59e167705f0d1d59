using System.Diagnostics.CodeAnalysis;
using System.Net;
using System.Net.Sockets;
using Orchestrator.Model;
using Orchestrator.Networking;
using Orchestrator.Networking.Linux;
using Orchestrator.Primitives;
using Orchestrator.Runtime;

namespace Orchestrator.Agents;

/// <param name="IsYes">null: the question could not be put, which says nothing of the task</param>
/// <param name="Why">in words, unless it is a yes</param>
internal readonly record struct ProbeAnswer(bool? IsYes, string Why)
{
    public static ProbeAnswer Yes { get; } = new(true, "");

    public static ProbeAnswer No(string why) => new(false, Plain(why));

    public static ProbeAnswer None(string why) => new(null, Plain(why));

    /// <summary>Programs write colours and worse, and this is shown on somebody's terminal.</summary>
    private static string Plain(string text) => string.Concat(text.Select(c => char.IsControl(c) ? ' ' : c));
}

/// <summary>Puts one question to a running task, from within its own network.</summary>
internal sealed class ProbeCall(IContainerRuntime runtime, TimeProvider clock)
{
    /// <param name="address">where the task listens for others</param>
    public async Task<ProbeAnswer> AskAsync(
        TaskProbe probe, ContainerObservation container, IPAddress address, CancellationToken ct)
    {
        var limit = LongWait.Capped(probe.Times.Timeout);
        try
        {
            return probe.Way == ProbeWay.Command
                ? await RunAsync(container, probe.Target, limit, ct)
                : await ConnectAsync(probe, container.Pid, address, limit, ct);
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            return ProbeAnswer.None(e.Message);
        }
    }

    private async Task<ProbeAnswer> RunAsync(
        ContainerObservation container, string command, TimeSpan limit, CancellationToken ct)
    {
        var end = await runtime.ExecuteAsync(container.ContainerId, ["/bin/sh", "-c", command], limit, ct);
        var words = end.LastWords.Length > 0 ? $": {end.LastWords}" : "";
        return end.ExitCode switch
        {
            0 => ProbeAnswer.Yes,
            null => ProbeAnswer.No($"the probe command timed out after {Words(limit)}{words}"),
            { } code => ProbeAnswer.No($"the probe command exited with code {code}{words}"),
        };
    }

    private async Task<ProbeAnswer> ConnectAsync(
        TaskProbe probe, int pid, IPAddress address, TimeSpan limit, CancellationToken ct)
    {
        using var patience = new CancellationTokenSource(limit, clock);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(ct, patience.Token);
        var what = probe.Way == ProbeWay.Http ? $"GET {probe.Target}" : $"port {probe.Target}";
        try
        {
            if (probe.Way == ProbeWay.Http)
                return await GetAsync(new Uri(probe.Target), pid, address, either.Token) is { } refusal
                    ? ProbeAnswer.No($"{what}: {refusal}")
                    : ProbeAnswer.Yes;
            using var socket = await ConnectAsync(pid, address, int.Parse(probe.Target), either.Token);
            return ProbeAnswer.Yes;
        }
        catch (OperationCanceledException) when (!ct.IsCancellationRequested)
        {
            return ProbeAnswer.No($"{what}: no response within {Words(limit)}");
        }
        catch (HttpRequestException e) when (e.InnerException is NetworkException closed)
        {
            return ProbeAnswer.None(closed.Message);
        }
        catch (Exception e) when (e is SocketException or HttpRequestException or IOException)
        {
            return ProbeAnswer.No($"{what}: {(e.InnerException as SocketException ?? e).Message}");
        }
    }

    private static string Words(TimeSpan limit) =>
        DurationSyntax.Format(limit.Ticks * TimeSpan.NanosecondsPerTick);

    /// <returns>null for a yes</returns>
    [SuppressMessage("Security", "CA5359", Justification = "it asks a task of this very host, nobody is in between")]
    private static async Task<string?> GetAsync(Uri target, int pid, IPAddress address, CancellationToken ct)
    {
        using var handler = new SocketsHttpHandler
        {
            AllowAutoRedirect = false,
            UseProxy = false,
            UseCookies = false,
            ConnectCallback = async (context, token) => new NetworkStream(
                await ConnectAsync(pid, address, context.DnsEndPoint.Port, token), ownsSocket: true),
        };
        handler.SslOptions.RemoteCertificateValidationCallback = static (_, _, _, _) => true;
        using var client = new HttpClient(handler) { Timeout = Timeout.InfiniteTimeSpan };
        using var request = new HttpRequestMessage(HttpMethod.Get, target);
        request.Headers.ConnectionClose = true;
        request.Headers.UserAgent.ParseAdd("swarmnet-probe");
        using var response = await client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, ct);
        var code = (int)response.StatusCode;
        return code is >= 200 and < 400 ? null : $"{code} {response.ReasonPhrase}".TrimEnd();
    }

    private static async Task<Socket> ConnectAsync(int pid, IPAddress address, int port, CancellationToken ct)
    {
        var socket = NamespaceThread.OpenSocket(SpaceOf(pid), SocketType.Stream);
        try
        {
            await socket.ConnectAsync(new IPEndPoint(address, port), ct);
            return socket;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    /// <returns>empty: the task shares ours, which even a daemon that is not root may use</returns>
    private static string SpaceOf(int pid)
    {
        var space = $"/proc/{pid}/ns/net";
        return new FileInfo(space).LinkTarget == new FileInfo("/proc/self/ns/net").LinkTarget ? "" : space;
    }
}
