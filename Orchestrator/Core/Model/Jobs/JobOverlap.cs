namespace Orchestrator.Core.Model;

/// <summary>What a run does that is due while another one goes on.</summary>
public enum JobOverlap
{
    /// <summary>The run starts beside the other.</summary>
    Allow = 0,

    /// <summary>The run is left out.</summary>
    Forbid = 1,

    /// <summary>The run takes the other's place.</summary>
    Replace = 2,
}
