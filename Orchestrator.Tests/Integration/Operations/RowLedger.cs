using System.Globalization;

namespace Orchestrator.Tests.Integration.Operations;

/// <param name="Server">differs for each start of a PostgreSQL server</param>
internal sealed record AcknowledgedRow(string Id, string Server, DateTimeOffset Sent, DateTimeOffset Acknowledged);

/// <summary>Reads the files that <c>pg.writer.py</c> writes on each host. The hosts share the test's clock.</summary>
internal sealed class RowLedger(string folder)
{
    public string Folder => folder;

    public AcknowledgedRow[] All => [.. Site.Hosts.SelectMany(Of).OrderBy(row => row.Acknowledged)];

    public AcknowledgedRow[] Of(int host)
    {
        var file = $"{folder}/host{host}";
        if (!File.Exists(file))
            return [];
        var lines = File.ReadAllText(file).Split('\n')[..^1].Select(line => line.Split(' '));
        return [.. lines.Select(line => new AcknowledgedRow(line[0], line[1], TimeOf(line[2]), TimeOf(line[3])))];
    }

    public async Task WaitForWritesAsync(IEnumerable<int> hosts)
    {
        var now = TimeProvider.System.GetUtcNow();
        foreach (var host in hosts)
            await Site.PollAsync($"a write to PostgreSQL from host{host}",
                () => Task.FromResult(Of(host).LastOrDefault()), row => row?.Sent > now);
    }

    public int FailoversSince(DateTimeOffset start)
    {
        var rows = All;
        var first = Array.FindLastIndex(rows, row => row.Acknowledged < start);
        return rows[first..].DistinctBy(row => row.Server).Count() - 1;
    }

    /// <summary>The longest time between two acknowledgements that the client on any of the hosts saw.</summary>
    public TimeSpan LongestPauseSince(DateTimeOffset start, IEnumerable<int> hosts) => hosts.Select(Of)
        .SelectMany(rows => rows.Zip(rows.Skip(1)))
        .Where(pair => pair.Second.Acknowledged > start)
        .Max(pair => pair.Second.Acknowledged - pair.First.Acknowledged);

    private static DateTimeOffset TimeOf(string seconds) =>
        DateTimeOffset.UnixEpoch.AddSeconds(double.Parse(seconds, CultureInfo.InvariantCulture));
}
