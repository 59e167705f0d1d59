using Orchestrator.Core.Security;
using Orchestrator.Executable.Composition;
using Orchestrator.Executable.DaemonHost;
using Orchestrator.Manager.Api;
using Orchestrator.NodeAgent.Clustering;

namespace Orchestrator.Executable.Clustering;

internal static class ClusterJoin
{
    /// <summary>The total for all managers.</summary>
    private static readonly TimeSpan LeaveTimeout = TimeSpan.FromSeconds(5);

    /// <summary>Tries the managers in order, until one is reachable and knows the leader.</summary>
    public static async Task<NodeIdentity> RunAsync(
        JoinCommand command, JoiningHost host, HostContext context, CancellationToken ct)
    {
        if (!JoinToken.TryParse(command.JoinToken, out var token, out var problem))
            throw ApiException.Bad(problem);
        JoinException? last = null;
        foreach (var manager in command.RemoteAddresses)
        {
            try
            {
                return await new JoinClient(context.Time).JoinAsync(manager, token, host, ct);
            }
            catch (JoinException exception)
            {
                last = exception;
                if (!IsTransient(exception))
                    break;
            }
        }
        throw last is null
            ? ApiException.Bad(
                "no manager address was given: specify one, as in swarmnet join --token TOKEN 192.0.2.1:2377")
            : new ApiException(IsTransient(last) ? 503 : 500, last.Message);
    }

    private static bool IsTransient(JoinException failure) =>
        failure.Failure is JoinFailure.Unreachable or JoinFailure.Unavailable;

    /// <summary>Notifies the managers that this worker is leaving. Best effort: they also detect its absence.</summary>
    public static async Task NotifyLeaveAsync(RunningNode membership, HostContext context, CancellationToken ct)
    {
        using var deadline = new Deadline(LeaveTimeout, context.Time, ct);
        foreach (var manager in membership.KnownManagers)
        {
            try
            {
                await new JoinClient(context.Time).LeaveAsync(manager, membership.Identity, deadline.Token);
                return;
            }
            catch (JoinException)
            {
                // Leaving does not depend on the notification.
            }
            catch (OperationCanceledException) when (!ct.IsCancellationRequested)
            {
                return;
            }
        }
    }
}
