using Orchestrator.Core.Security;
using Orchestrator.Executable.Composition;
using Orchestrator.Executable.Configuration;
using Orchestrator.Executable.DaemonHost;
using Orchestrator.Manager.Api;
using Orchestrator.Manager.Api.Common;
using Orchestrator.NodeAgent.Clustering;

namespace Orchestrator.Executable.Clustering;

/// <summary>Rejoins a worker as the same node after its certificate expired or its managers' address changed.</summary>
internal sealed class WorkerRejoin(HostContext context)
{
    private readonly string _formerPath = Path.Combine(context.Options.DataDirectory, "expired-identity");

    /// <summary>Gets a new certificate for a worker that has not left. Its tasks keep running.</summary>
    /// <exception cref="ApiException">the host is a manager, is connected, or cannot be the same node</exception>
    public async Task<NodeIdentity> RenewAsync(RunningNode member, JoinCommand command, CancellationToken ct)
    {
        var former = member.Identity.Current;
        var isSameCluster = JoinToken.TryParse(command.JoinToken, out var token, out _)
            && former.Roots.Any(token.IsFor);
        // A clone is a host whose identity another connected host also uses.
        var isDisconnectedWorker = member is { State.Manager: false, Agent.SessionFailure.IsClone: false };
        if (!isDisconnectedWorker)
            throw NodeRoleErrors.AlreadyMember();
        if (!isSameCluster && !HasExpired(former))
            throw NodeRoleErrors.AlreadyMember("The token is for another certificate authority, as after the restore "
                + "of a backup from before a rotation. Leaving stops this node's tasks, and keeps its volumes.");

        var host = new JoiningHost(context.Options.Hostname, command.Availability) { Former = former, IsMember = true };
        try
        {
            return await ClusterJoin.RunAsync(command, host, context, ct);
        }
        catch (ApiException rejection)
        {
            throw NodeRoleErrors.AlreadyMember($"It cannot rejoin: {rejection.Message}");
        }
    }

    /// <summary>Keeps an expired identity for a rejoin. The worker cannot report leaving, so its node stays.</summary>
    public void KeepIfExpired(RunningNode leaving)
    {
        if (!leaving.State.Manager && HasExpired(leaving.Identity.Current))
            new IdentityDirectory(DataPaths.Create(_formerPath)).Save(leaving.Identity.Current);
    }

    /// <returns>null unless the host left with an expired certificate</returns>
    public NodeIdentity? LoadExpired()
    {
        try
        {
            return Directory.Exists(_formerPath) ? new IdentityDirectory(_formerPath).Load() : null;
        }
        catch (InvalidDataException)
        {
            return null;
        }
    }

    public void DeleteExpired() => DurableFile.DeleteDirectory(_formerPath);

    private bool HasExpired(NodeIdentity identity) => identity.Validity.NotAfter <= context.Now;
}
