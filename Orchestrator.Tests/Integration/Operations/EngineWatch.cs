using System.Collections.Concurrent;

namespace Orchestrator.Tests.Integration.Operations;

/// <summary>Records the engines' own events, so that budgets are checked without trusting the cluster.</summary>
internal sealed class EngineWatch(Site site)
{
    // --since repeats the events that occurred between a restart of the engine and the new connection.
    private const string Follow = """
        exec >"$1" 2>/dev/null
        while :; do
          docker -H "unix://$0" events --since 1 -f event=kill -f event=die -f event=health_status \
            --format '{{.TimeNano}} {{.Actor.Attributes.name}} {{.Action}}'
          sleep 1
        done
        """;

    private static readonly string[] Services = [Etcd.Service, "blog_proxy"];

    private readonly ConcurrentQueue<HostEvent> _faults = [];

    public void Start()
    {
        foreach (var host in Site.Hosts)
            site.Lab.StartInClient("sh", "-c", Follow, site.Lab.Socket(host), FileOf(host)).Dispose();
    }

    public void Record(int host, Happening what) => _faults.Enqueue(new(TimeProvider.System.GetUtcNow(), host, what));

    public void VerifyBudgets()
    {
        var events = Site.Hosts.SelectMany(Read).Concat(_faults).OrderBy(one => one.Time).ToList();
        File.WriteAllLines($"{site.Transcript.Folder}/containers.txt", events.Select(one => one.ToString()));
        foreach (var service in Services)
        {
            var budget = new Budget(service);
            events.ForEach(budget.Apply);
            if (budget.Starts == 0)
                throw new AssertionException($"the engines reported no healthy container of {service}");
            site.Transcript.Add($"{service} kept its budget in {budget.Stops} stops");
        }
    }

    private IEnumerable<HostEvent> Read(int host)
    {
        foreach (var line in File.ReadAllText(FileOf(host)).Split('\n')[..^1].Distinct())
        {
            var fields = line.Split(' ');
            var time = DateTimeOffset.UnixEpoch.AddTicks(long.Parse(fields[0], null) / TimeSpan.NanosecondsPerTick);
            var what = fields[^1] switch
            {
                "healthy" => Happening.Healthy,
                "kill" => Happening.Signalled,
                _ => Happening.Lost,
            };
            yield return new HostEvent(time, host, what, fields[1]);
        }
    }

    private string FileOf(int host) => $"{site.Lab.Directory}/{host}/events";
}
