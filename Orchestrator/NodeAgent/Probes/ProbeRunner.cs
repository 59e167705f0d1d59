using System.Net;
using System.Net.Sockets;
using Orchestrator.Core.Options;
using Orchestrator.NodeAgent.Networks;
using Orchestrator.NodeAgent.Runtime;

namespace Orchestrator.NodeAgent.Probes;

/// <param name="IsSuccess">null if the probe could not be run, which is not the task's fault</param>
/// <param name="Reason">empty on success</param>
internal readonly record struct ProbeResult(bool? IsSuccess, string Reason)
{
    public static ProbeResult Success { get; } = new(true, "");

    public static ProbeResult Failure(string reason) => new(false, SanitizedText.ReplaceControls(reason, ' '));

    public static ProbeResult NotRun(string reason) => new(null, SanitizedText.ReplaceControls(reason, ' '));
}

/// <summary>Runs one probe against a running task, from inside its network namespace.</summary>
internal sealed class ProbeRunner(IContainerRuntime runtime, TimeProvider clock)
{
    /// <summary>Expands the variables in the command line of an exec probe.</summary>
    public Func<ImmutableArray<string>, CancellationToken, Task<ImmutableArray<string>>> Expand { get; init; } =
        static (args, _) => Task.FromResult(args);

    public Func<string, CancellationToken, Task<string>> Redact { get; init; } =
        static (output, _) => Task.FromResult(output);

    public async Task<ProbeResult> ProbeAsync(
        TaskProbe probe, ContainerObservation container, IPAddress address, CancellationToken ct)
    {
        var timeout = LongDelay.Capped(probe.Timing.Timeout);
        try
        {
            return await (probe.Kind switch
            {
                ProbeKind.Command => RunAsync(container, ["/bin/sh", "-c", probe.Target], timeout, ct),
                ProbeKind.Exec =>
                    RunAsync(container, await Expand(ProbeSyntax.ArgumentsOf(probe.Target), ct), timeout, ct),
                _ => ConnectAsync(probe, new ProbeDialer(container.Pid, address), timeout, ct),
            });
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            return ProbeResult.NotRun(e.Message);
        }
    }

    private async Task<ProbeResult> RunAsync(
        ContainerObservation container, ImmutableArray<string> command, TimeSpan timeout, CancellationToken ct)
    {
        var end = await runtime.ProbeAsync(container.ContainerId, command, timeout, ct);
        var detail = end.ExitCode != 0 && await Redact(end.LastLine, ct) is { Length: > 0 } shown ? $": {shown}" : "";
        return end.ExitCode switch
        {
            0 => ProbeResult.Success,
            null => ProbeResult.Failure($"the probe command timed out after {DurationSyntax.Format(timeout)}{detail}"),
            { } code => ProbeResult.Failure($"the probe command exited with code {code}{detail}"),
        };
    }

    private async Task<ProbeResult> ConnectAsync(
        TaskProbe probe, ProbeDialer dialer, TimeSpan timeout, CancellationToken ct)
    {
        using var deadline = new Deadline(timeout, clock, ct);
        var target = probe.Kind switch
        {
            // Viewers read this, and the path or the query may have a token.
            ProbeKind.Http => $"GET {string.Join('/', probe.Target.Split('/', '?').Take(3))}",
            ProbeKind.Grpc => $"gRPC {probe.Target}",
            _ => $"port {probe.Target}",
        };
        try
        {
            string? failure = null;
            if (probe.Kind == ProbeKind.Http)
                failure = await HttpProbe.GetAsync(probe, dialer, deadline.Token);
            else if (probe.Kind == ProbeKind.Grpc)
                failure = await GrpcProbe.CheckAsync(probe.Target, dialer, deadline.Token);
            else
                (await dialer.ConnectAsync(OptionTypes.ParsePort(probe.Target), deadline.Token)).Dispose();
            return failure is null ? ProbeResult.Success : ProbeResult.Failure($"{target}: {failure}");
        }
        catch (OperationCanceledException) when (!ct.IsCancellationRequested)
        {
            return ProbeResult.Failure($"{target}: no response within {DurationSyntax.Format(timeout)}");
        }
        catch (HttpRequestException e) when (e.InnerException is NetworkException closed)
        {
            return ProbeResult.NotRun(closed.Message);
        }
        catch (Exception e) when (e is SocketException or HttpRequestException or IOException)
        {
            return ProbeResult.Failure($"{target}: {(e.InnerException as SocketException ?? e).Message}");
        }
    }
}
