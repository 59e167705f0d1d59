using System.Globalization;
using Orchestrator.Client.Commands.Access;
using Orchestrator.Client.Rendering;

namespace Orchestrator.Client.Commands.Queues;

/// <summary>A queue is a namespace's share of the cluster. It borrows what it uses beyond its guarantee.</summary>
internal static class QueueCommands
{
    public static CliCommand BuildList() => new(
        "queue ls", "List the queues of your namespaces, with their shares and waiting tasks. Set guarantees and "
        + "weights with \"swarmnet namespace update\".", async (cli, ct) =>
        {
            var queues = await cli.Api.ListQueuesAsync(ct);
            new ListView<QueueDto>(
                [
                    new("Name", "NAME", queue => queue.Name),
                    new("Weight", "WEIGHT", Weight),
                    new("Guarantee", "GUARANTEE", queue => Amounts(queue, resource => resource.Guaranteed)),
                    new("Allocated", "ALLOCATED", queue => Amounts(queue, resource => resource.Allocated)),
                    new("Borrowed", "BORROWED", queue => Amounts(queue, resource => resource.Borrowed)),
                    new("Share", "SHARE", queue => Percent(queue.DominantShare)),
                    new("FairShare", "FAIR SHARE", queue => Percent(queue.FairShare)),
                    new("Reclaim", "RECLAIM", queue => queue.Settings.Reclaim ?? "", IsShown: false),
                    new("Waiting", "WAITING", queue => queue.WaitingTasks.ToString(CultureInfo.InvariantCulture)),
                    new("OldestWait", "OLDEST WAIT", queue => OldestWait(cli, queue)),
                    new("SharePercent", queue => 100 * queue.DominantShare),
                    new("FairSharePercent", queue => 100 * queue.FairShare),
                    new("OldestWaitTime", queue => JsonText.Time(queue.WaitingSince)),
                ])
                .Write(cli, queues, queue => queue.Name);
            if (queues is [{ Enabled: false }, ..] && !cli.Has("--format") && !cli.IsOn("--quiet"))
                cli.Error.WriteLine("Fair sharing is off, because no namespace has queue settings. To "
                    + "enable it: swarmnet namespace update --weight 1 default");
        })
    {
        Examples = ["swarmnet queue ls"], Flags = [Flag.Quiet("Only print names"), Flag.Format()],
    };

    public static CliCommand BuildInspect() => new(
        "queue inspect", "Show the settings and resources of queues.", (cli, ct) => InspectRun.ShowAsync(
            cli, name => cli.Api.InspectQueueAsync(name, ct), queue => WritePretty(cli, queue)))
    {
        Examples = ["swarmnet queue inspect --pretty shop"],
        Names = AccessClient.NamespaceKind,
        Flags = InspectRun.Flags("{{.DominantShare}}"),
    };

    private static void WritePretty(Invocation cli, QueueDto queue)
    {
        var text = new PrettyText(cli.Out);
        text.Line("Name", queue.Name);
        text.Line("Fair sharing", queue.Enabled ? "on" : "off");
        text.Line("Weight", Weight(queue));
        text.Line("Reclaim", queue.Settings.Reclaim);
        text.Line("Reclaimable", queue.Settings.Reclaimable == false ? "false" : "true");
        text.Line("Dominant share", Percent(queue.DominantShare));
        text.Line("Fair share", Percent(queue.FairShare));
        text.Line("Waiting tasks", queue.WaitingTasks.ToString(CultureInfo.InvariantCulture));
        text.Line("Oldest wait", OldestWait(cli, queue));
        var table = new TextTable("RESOURCE", "SETTING", "GUARANTEED", "ALLOCATED", "BORROWED", "CLUSTER");
        foreach (var resource in queue.Resources)
            table.Add(
                resource.Name,
                queue.Settings.Guarantees?.GetValueOrDefault(resource.Name) switch
                {
                    { Percent: { } percent } => string.Create(CultureInfo.InvariantCulture, $"{percent}%"),
                    { Amount: { } amount } => Amount(resource.Name, amount),
                    _ => "none",
                },
                Amount(resource.Name, resource.Guaranteed), Amount(resource.Name, resource.Allocated),
                Amount(resource.Name, resource.Borrowed), Amount(resource.Name, resource.Capacity));
        table.WriteTo(cli.Out);
    }

    private static string Weight(QueueDto queue) => (queue.Settings.Weight ?? 1).ToString(CultureInfo.InvariantCulture);

    private static string OldestWait(Invocation cli, QueueDto queue) =>
        queue.WaitingSince is { } since ? Ages.Describe(cli.Now - since) : "";

    private static string Percent(double share) => string.Create(CultureInfo.InvariantCulture, $"{share * 100:0.#}%");

    /// <summary><c>cpu=3,memory=12GiB</c></summary>
    private static string Amounts(QueueDto queue, Func<QueueResourceDto, long> read) => string.Join(',',
        queue.Resources.Where(resource => read(resource) > 0)
            .Select(resource => $"{resource.Name}={Amount(resource.Name, read(resource))}"));

    private static string Amount(string resource, long amount) => resource switch
    {
        QueueFlags.Cpu => string.Create(CultureInfo.InvariantCulture, $"{amount / 1e9:0.###}"),
        QueueFlags.Memory when amount >= 1L << 30 =>
            string.Create(CultureInfo.InvariantCulture, $"{amount / (double)(1L << 30):0.##}GiB"),
        QueueFlags.Memory => string.Create(CultureInfo.InvariantCulture, $"{amount / (double)(1L << 20):0.#}MiB"),
        _ => amount.ToString(CultureInfo.InvariantCulture),
    };
}
