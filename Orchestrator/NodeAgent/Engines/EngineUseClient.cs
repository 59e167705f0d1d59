using Orchestrator.Core.Security;
using Orchestrator.NodeAgent.Clustering;

namespace Orchestrator.NodeAgent.Engines;

/// <summary>For a worker's Docker API: queries the leader for the local volumes and images that are in use, and
/// reports deleted volumes.</summary>
internal sealed class EngineUseClient(Agent agent, LiveIdentity identity, TimeProvider clock)
{
    /// <returns>null if the request removes something and no leader responds</returns>
    public async Task<EngineUse?> ReadAsync(EngineUseRequest request, CancellationToken ct)
    {
        if (!agent.HasSession || agent.Managers is not [var leader, ..])
            return WithoutLeader(request);
        try
        {
            return await new JoinClient(clock).ReadEngineUseAsync(leader, identity, request, ct);
        }
        catch (JoinException)
        {
            return WithoutLeader(request);
        }
    }

    /// <returns>whether the leader has removed the records</returns>
    public async Task<bool> ReportAsync(DeletedVolumesReport report, CancellationToken ct)
    {
        if (agent.Managers is not [var leader, ..])
            return false;
        try
        {
            await new JoinClient(clock).ReportDeletedVolumesAsync(leader, identity, report, ct);
            return true;
        }
        catch (JoinException)
        {
            return false;
        }
    }

    private EngineUse? WithoutLeader(EngineUseRequest request) => request.Removes ? null : new EngineUse
    {
        Mounts = [.. request.MountedVolumes.Select(name => ResolvedVolume.From(agent.Description.Volumes, name))],
    };
}
