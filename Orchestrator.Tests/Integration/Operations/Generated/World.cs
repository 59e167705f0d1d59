using System.Collections.Concurrent;
using System.Globalization;

namespace Orchestrator.Tests.Integration.Operations.Generated;

/// <summary>The cluster under test, its clients, and what those clients should observe.</summary>
internal sealed class World(Setup setup, Hosts hosts, Visitors visitors, Violations violations, Transcript transcript)
{
    private int _number;

    public Setup Setup => setup;

    public Hosts Hosts => hosts;

    public Visitors Visitors => visitors;

    public Violations Violations => violations;

    public Transcript Transcript => transcript;

    /// <summary>The commit from which the next one is derived.</summary>
    public Project Project { get; set; } = new(setup, 0);

    /// <summary>The version that each site must serve. A site is absent while the outcome of a command is unknown.</summary>
    public ConcurrentDictionary<string, int> Versions { get; } = new();

    /// <summary>The versions to which <c>stack rollback</c> may return.</summary>
    public ImmutableHashSet<int> RollbackTargets { get; set; } = [];

    /// <summary>The database's volume.</summary>
    public string Volume { get; set; } = "";

    /// <summary>The backups that exited with 0, oldest first.</summary>
    public ImmutableList<SavedWrites> Backups { get; set; } = [];

    /// <summary>The log of the web server outside the cluster, to which tasks and webhooks report.</summary>
    public string Reports => $"{hosts.Folder}/reports";

    /// <summary>For versions and names that must be unique.</summary>
    public int NextNumber() => Interlocked.Increment(ref _number);

    /// <param name="happening">such as <c>begin</c> for a migration</param>
    public List<int> VersionsThatReported(string happening) =>
    [
        .. File.ReadLines(Reports).Select(line => line.Split($"url:/{happening}-")).Where(parts => parts.Length == 2)
            .Select(parts => int.Parse(parts[1], CultureInfo.InvariantCulture)),
    ];

    public async Task<bool> ServesAsync(string site, int version) =>
        (await visitors.GetFromAllAsync(site)).All(response => response.Version == version);

    public async Task<int> DatabaseHostAsync()
    {
        var copies = await hosts.ReadAsync("swarmnet volume ls --format '{{.Name}} {{.Node}} {{.State}}'");
        return Hosts.Members.FirstOrDefault(host => copies.Any(copy =>
            copy.StartsWith($"{Volume} host{host} in use", StringComparison.Ordinal)));
    }

    /// <summary>Checks twice a second.</summary>
    /// <returns>false if the condition did not hold within the time</returns>
    public static async Task<bool> WaitAsync(int seconds, Func<Task<bool>> holds)
    {
        var start = TimeProvider.System.GetTimestamp();
        while (!await holds())
        {
            if (TimeProvider.System.GetElapsedTime(start).TotalSeconds > seconds)
                return false;
            await Task.Delay(TimeSpan.FromMilliseconds(500), TimeProvider.System);
        }
        return true;
    }
}
