using System.Collections.Concurrent;
using System.Text.Json.Nodes;

namespace Orchestrator.Tests.Integration.Upgrades;

/// <summary>A task's container has started or ended.</summary>
/// <param name="Slot">such as <c>db.1</c></param>
/// <param name="Time">in nanoseconds; the lab's hosts share one clock</param>
internal sealed record TaskEvent(string Slot, int Host, bool IsStart, long Time);

/// <summary>Follows the events of a lab's engines, so it also records what happens while no daemon runs.</summary>
internal sealed class TaskEventLog : IAsyncDisposable
{
    private const string NameLabel = "com.docker.swarm.task.name";

    private const string Filters = $$"""{"type":["container"],"event":["start","die"],"label":["{{NameLabel}}"]}""";

    private readonly ConcurrentQueue<TaskEvent> _events = [];
    private readonly CancellationTokenSource _stop = new();
    private readonly Task[] _followers;

    public TaskEventLog(Lab lab, int hosts) =>
        _followers = [.. Enumerable.Range(1, hosts).Select(host => FollowAsync(lab, host))];

    /// <summary>All events so far, oldest first.</summary>
    public TaskEvent[] Read()
    {
        Assert.That(_followers.Where(follower => follower.IsCompleted).Select(follower => $"{follower.Exception}"),
            Is.Empty, "the events of an engine have ended");
        return [.. _events.OrderBy(entry => entry.Time)];
    }

    public void AssertNoSlotRanTwice()
    {
        var secondStarts = Read().GroupBy(entry => entry.Slot)
            .SelectMany(slot => slot.Zip(slot.Skip(1)).Where(pair => pair.First.IsStart && pair.Second.IsStart));
        Assert.That(secondStarts, Is.Empty, "containers that started while another one of their slot ran");
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await Task.WhenAll(_followers).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _stop.Dispose();
    }

    private async Task FollowAsync(Lab lab, int host)
    {
        using var engine = new ApiSocket(lab.Socket(host));
        using var reader = new StreamReader(
            await engine.FollowAsync($"/events?since=1&filters={Uri.EscapeDataString(Filters)}"));
        while (await reader.ReadLineAsync(_stop.Token) is { } line)
        {
            var entry = JsonNode.Parse(line)!;
            var name = (string)entry["Actor"]!["Attributes"]![NameLabel]!;
            _events.Enqueue(new TaskEvent(
                name[..name.LastIndexOf('.')], host, (string?)entry["Action"] == "start", (long)entry["timeNano"]!));
        }
    }
}
