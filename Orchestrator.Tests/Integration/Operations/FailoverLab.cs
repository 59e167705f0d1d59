namespace Orchestrator.Tests.Integration.Operations;

/// <summary>What the clients on the unaffected hosts saw during one event.</summary>
internal sealed record Interruption(TimeSpan Pause, int Failovers);

/// <summary>
/// The postgres-ha sample on three managers, and the events that its tests and its benchmark share. Each event ends
/// with a comparison of the acknowledged rows.
/// </summary>
internal sealed class FailoverLab(Site site) : IAsyncDisposable
{
    public const int Spare = 4;

    private DateTimeOffset _disconnected;

    public Site Site => site;

    public PostgresHa Database { get; } = new(site);

    public static async Task<FailoverLab> CreateAsync(string name) =>
        new(new Site(await Lab.UpAsync(Site.Hosts.Length), new Transcript(name)));

    public async Task StartAsync()
    {
        await site.StartAsync();
        await Database.InstallAsync(Spare);
    }

    public Task<Interruption> DisconnectAsync(int host) => MeasureAsync($"host{host} is disconnected", async () =>
    {
        Database.Absent = host;
        await site.Lab.Cut(host);
        _disconnected = TimeProvider.System.GetUtcNow();
    });

    public async Task ReconnectAsync()
    {
        Assert.That(Database.Ledger.Of(Database.Absent).Where(row => row.Sent > _disconnected), Is.Empty,
            "rows that were acknowledged on the isolated host");
        site.Transcript.Add($"--- host{Database.Absent} is reconnected");
        await site.Lab.Heal(Database.Absent);
        await WaitForReturnAsync();
    }

    public Task<Interruption> UpdateAsync() => MeasureAsync("update", async () =>
    {
        var before = await Database.MembersAsync();
        await site.EnsureAsync("swarmnet service update -d --force pg_db");
        await Site.PollAsync("new tasks in all slots", () => Database.MembersAsync(),
            members => members.ExceptBy(before.Select(old => old.TaskId), member => member.TaskId).Count() == 3);
        await WaitForUpdateAsync();
    });

    public async Task WaitForUpdateAsync()
    {
        await site.WaitAsync(
            "swarmnet service inspect pg_db --format '{{.UpdateStatus.State}}'", state => state is ["completed"]);
        await Database.WaitUntilReplicatedAsync();
    }

    public async Task<Interruption> DrainPrimaryAsync()
    {
        var host = (await Database.PrimaryAsync()).Host;
        var interruption = await MeasureAsync($"host{host} is drained", async () =>
        {
            Database.Absent = host;
            await site.EnsureAsync($"swarmnet node drain -d host{host}");
            await site.WaitForContainersAsync(host, "pg_", count: 0);
        });
        await site.EnsureAsync($"swarmnet node update --availability active host{host}");
        await WaitForReturnAsync();
        return interruption;
    }

    public async ValueTask DisposeAsync()
    {
        await using var lab = site.Lab;
        await using (site)
            await site.SaveStateAsync();
    }

    private async Task WaitForReturnAsync()
    {
        Database.Absent = 0;
        await site.WaitForNodesAsync();
        await Database.WaitUntilReplicatedAsync();
    }

    private async Task<Interruption> MeasureAsync(string name, Func<Task> cause)
    {
        site.Transcript.Add($"--- {name}");
        var start = TimeProvider.System.GetUtcNow();
        await cause();
        await Database.VerifyAsync();
        var interruption = new Interruption(
            Database.Ledger.LongestPauseSince(start, Database.PresentHosts), Database.Ledger.FailoversSince(start));
        site.Transcript.Add(interruption.ToString());
        return interruption;
    }
}
