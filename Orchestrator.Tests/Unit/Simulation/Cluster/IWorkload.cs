namespace Orchestrator.Tests.Unit.Simulation.Cluster;

/// <summary>The users of a simulated cluster.</summary>
internal interface IWorkload
{
    /// <summary>Sends requests until the cluster is healed.</summary>
    void Begin();

    /// <summary>Called repeatedly after the healing, to request a state that the cluster can reach.</summary>
    /// <returns>true when nothing is left to request</returns>
    bool HaveSaidAll();
}
