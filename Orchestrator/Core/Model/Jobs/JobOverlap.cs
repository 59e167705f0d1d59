namespace Orchestrator.Core.Model;

/// <summary>A scheduled job's concurrency policy: applies when a run is due while another is active.</summary>
public enum JobOverlap
{
    /// <summary>Both runs execute concurrently.</summary>
    Allow = 0,

    /// <summary>The new run is skipped.</summary>
    Forbid = 1,

    /// <summary>The new run replaces the active one.</summary>
    Replace = 2,
}
