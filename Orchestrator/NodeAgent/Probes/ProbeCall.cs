using System.Net;
using System.Net.Sockets;
using Orchestrator.Core.Options;
using Orchestrator.NodeAgent.Networks;
using Orchestrator.NodeAgent.Runtime;

namespace Orchestrator.NodeAgent.Probes;

/// <param name="IsYes">null if the probe could not be run, which is not the task's fault</param>
/// <param name="Why">empty on success</param>
internal readonly record struct ProbeResult(bool? IsYes, string Why)
{
    public static ProbeResult Yes { get; } = new(true, "");

    public static ProbeResult No(string why) => new(false, Sanitize(why));

    public static ProbeResult None(string why) => new(null, Sanitize(why));

    /// <summary>Replaces control characters, such as colour codes, because the text is shown in terminals.</summary>
    private static string Sanitize(string text) => string.Concat(text.Select(c => char.IsControl(c) ? ' ' : c));
}

/// <summary>Runs one probe against a running task, from inside its network namespace.</summary>
internal sealed class ProbeCall(IContainerRuntime runtime, TimeProvider clock)
{
    /// <summary>Expands the variables in the command line of an exec probe.</summary>
    public Func<ImmutableArray<string>, CancellationToken, Task<ImmutableArray<string>>> Expand { get; init; } =
        static (args, _) => Task.FromResult(args);

    /// <summary>Removes secrets from a command's output.</summary>
    public Func<string, CancellationToken, Task<string>> Hide { get; init; } =
        static (output, _) => Task.FromResult(output);

    public async Task<ProbeResult> AskAsync(
        TaskProbe probe, ContainerObservation container, IPAddress address, CancellationToken ct)
    {
        var limit = LongWait.Capped(probe.Times.Timeout);
        try
        {
            return await (probe.Way switch
            {
                ProbeKind.Command => RunAsync(container, ["/bin/sh", "-c", probe.Target], limit, ct),
                ProbeKind.Exec =>
                    RunAsync(container, await Expand(ProbeSyntax.ArgumentsOf(probe.Target), ct), limit, ct),
                _ => ConnectAsync(probe, new ProbeDialer(container.Pid, address), limit, ct),
            });
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            return ProbeResult.None(e.Message);
        }
    }

    private async Task<ProbeResult> RunAsync(
        ContainerObservation container, ImmutableArray<string> command, TimeSpan limit, CancellationToken ct)
    {
        var end = await runtime.ExecuteAsync(container.ContainerId, command, limit, ct);
        var detail = end.ExitCode != 0 && await Hide(end.LastWords, ct) is { Length: > 0 } shown ? $": {shown}" : "";
        return end.ExitCode switch
        {
            0 => ProbeResult.Yes,
            null => ProbeResult.No($"the probe command timed out after {FormatDuration(limit)}{detail}"),
            { } code => ProbeResult.No($"the probe command exited with code {code}{detail}"),
        };
    }

    private async Task<ProbeResult> ConnectAsync(
        TaskProbe probe, ProbeDialer dialer, TimeSpan limit, CancellationToken ct)
    {
        using var timer = new CancellationTokenSource(limit, clock);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(ct, timer.Token);
        var target = probe.Way switch
        {
            ProbeKind.Http => $"GET {probe.Target}",
            ProbeKind.Grpc => $"gRPC {probe.Target}",
            _ => $"port {probe.Target}",
        };
        try
        {
            string? failure = null;
            if (probe.Way == ProbeKind.Http)
                failure = await HttpProbe.GetAsync(probe, dialer, either.Token);
            else if (probe.Way == ProbeKind.Grpc)
                failure = await GrpcProbe.CheckAsync(probe.Target, dialer, either.Token);
            else
                (await dialer.ConnectAsync(OptionTypes.ParsePort(probe.Target), either.Token)).Dispose();
            return failure is null ? ProbeResult.Yes : ProbeResult.No($"{target}: {failure}");
        }
        catch (OperationCanceledException) when (!ct.IsCancellationRequested)
        {
            return ProbeResult.No($"{target}: no response within {FormatDuration(limit)}");
        }
        catch (HttpRequestException e) when (e.InnerException is NetworkException closed)
        {
            return ProbeResult.None(closed.Message);
        }
        catch (Exception e) when (e is SocketException or HttpRequestException or IOException)
        {
            return ProbeResult.No($"{target}: {(e.InnerException as SocketException ?? e).Message}");
        }
    }

    private static string FormatDuration(TimeSpan limit) =>
        DurationSyntax.Format(limit.Ticks * TimeSpan.NanosecondsPerTick);
}
