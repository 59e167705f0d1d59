using System.Net;
using System.Net.Sockets;
using Orchestrator.Core.Options;
using Orchestrator.NodeAgent.Networks;
using Orchestrator.NodeAgent.Runtime;

namespace Orchestrator.NodeAgent.Probes;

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
    /// <summary>Expands the variables in the command line of an exec probe.</summary>
    public Func<ImmutableArray<string>, CancellationToken, Task<ImmutableArray<string>>> Expand { get; init; } =
        static (words, _) => Task.FromResult(words);

    /// <summary>Removes secrets from a command's output.</summary>
    public Func<string, CancellationToken, Task<string>> Hide { get; init; } =
        static (output, _) => Task.FromResult(output);

    /// <param name="address">where the task listens for others</param>
    public async Task<ProbeAnswer> AskAsync(
        TaskProbe probe, ContainerObservation container, IPAddress address, CancellationToken ct)
    {
        var limit = LongWait.Capped(probe.Times.Timeout);
        try
        {
            return await (probe.Way switch
            {
                ProbeWay.Command => RunAsync(container, ["/bin/sh", "-c", probe.Target], limit, ct),
                ProbeWay.Exec =>
                    RunAsync(container, await Expand(ProbeSyntax.ArgumentsOf(probe.Target), ct), limit, ct),
                _ => ConnectAsync(probe, new ProbeDialer(container.Pid, address), limit, ct),
            });
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            return ProbeAnswer.None(e.Message);
        }
    }

    private async Task<ProbeAnswer> RunAsync(
        ContainerObservation container, ImmutableArray<string> command, TimeSpan limit, CancellationToken ct)
    {
        var end = await runtime.ExecuteAsync(container.ContainerId, command, limit, ct);
        var words = end.ExitCode != 0 && await Hide(end.LastWords, ct) is { Length: > 0 } shown ? $": {shown}" : "";
        return end.ExitCode switch
        {
            0 => ProbeAnswer.Yes,
            null => ProbeAnswer.No($"the probe command timed out after {Words(limit)}{words}"),
            { } code => ProbeAnswer.No($"the probe command exited with code {code}{words}"),
        };
    }

    private async Task<ProbeAnswer> ConnectAsync(
        TaskProbe probe, ProbeDialer dialer, TimeSpan limit, CancellationToken ct)
    {
        using var patience = new CancellationTokenSource(limit, clock);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(ct, patience.Token);
        var what = probe.Way switch
        {
            ProbeWay.Http => $"GET {probe.Target}",
            ProbeWay.Grpc => $"gRPC {probe.Target}",
            _ => $"port {probe.Target}",
        };
        try
        {
            string? failure = null;
            if (probe.Way == ProbeWay.Http)
                failure = await HttpProbe.GetAsync(probe, dialer, either.Token);
            else if (probe.Way == ProbeWay.Grpc)
                failure = await GrpcProbe.CheckAsync(probe.Target, dialer, either.Token);
            else
                (await dialer.ConnectAsync(OptionTypes.ParsePort(probe.Target), either.Token)).Dispose();
            return failure is null ? ProbeAnswer.Yes : ProbeAnswer.No($"{what}: {failure}");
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
}
