namespace Orchestrator.Tests.Integration.Operations.Generated;

/// <summary>The properties of a seed's cluster and application that no operation changes.</summary>
internal sealed class Setup
{
    public Setup(int seed)
    {
        var random = Script.RandomOf($"setup {seed}");
        HasThreeManagers = random.Next(2) == 0;
        HasHealthChecks = random.Next(2) == 0;
        UsesDumps = random.Next(2) == 0;
        if (random.Next(3) == 0)
            return;
        Builds = random.Next(3) > 0;
        Migrates = random.Next(3) > 0;
        KeepsDataInProject = random.Next(3) == 0;
    }

    /// <summary>Otherwise there is one manager.</summary>
    public bool HasThreeManagers { get; }

    public bool HasHealthChecks { get; }

    /// <summary>Otherwise a backup stops the database and copies its files.</summary>
    public bool UsesDumps { get; }

    public bool Builds { get; }

    public bool Migrates { get; }

    /// <summary>The database mounts <c>./data</c> instead of a named volume.</summary>
    public bool KeepsDataInProject { get; }

    public bool SuitsDockerClient => !Builds && !Migrates && !KeepsDataInProject;
}
