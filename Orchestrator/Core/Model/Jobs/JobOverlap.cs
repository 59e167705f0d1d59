namespace Orchestrator.Core.Model;

/// <summary>Applies when a run is due while another is active, like a CronJob's concurrencyPolicy.</summary>
public enum JobOverlap
{
    Allow = 0,
    Forbid = 1,
    Replace = 2,
}
