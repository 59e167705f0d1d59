using System.Globalization;
using System.Text.Json;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Runtime.Docker;
using Orchestrator.Tests.Support.Runtime.Docker;
using Engine = Docker.DotNet.Models;

namespace Orchestrator.Tests.Unit.Runtime.Docker;

public sealed class ObservationReaderTests
{
    private const string Labels = """{"swarmnet.cluster.id":"cluster1","swarmnet.task.id":"t1"}""";

    [Test]
    public void An_exited_container_reports_its_exit_code_and_times()
    {
        var seen = Inspect("""
            "State":{"Status":"exited","OOMKilled":true,"ExitCode":137,"Pid":0,
              "StartedAt":"2026-11-20T18:00:00.123456789Z","FinishedAt":"2026-11-20T18:00:01Z","Health":null}
            """)!;
        Assert.That(seen.State, Is.EqualTo(ContainerState.Exited));
        Assert.That(seen.ExitCode, Is.EqualTo(137));
        Assert.That(seen.OutOfMemory);
        Assert.That(seen.StartedAt, Is.EqualTo(Moment("2026-11-20T18:00:00.1234567Z")));
        Assert.That(seen.FinishedAt, Is.EqualTo(Moment("2026-11-20T18:00:01Z")));
    }

    [Test]
    public void The_health_output_is_the_last_line_of_a_failed_check()
    {
        var seen = Inspect("""
            "State":{"Status":"exited","Health":{"Status":"unhealthy","Log":[
              {"ExitCode":1,"Output":"connecting\nrefused\n"},{"ExitCode":0,"Output":"ok"},{"ExitCode":137,"Output":""}]}}
            """)!;
        Assert.That(seen.HealthOutput, Is.EqualTo("refused"));
    }

    [Test]
    public void A_container_that_failed_to_start_is_created_and_says_why()
    {
        var seen = Inspect("""
            "State":{"Status":"created","ExitCode":128,"Error":"port taken","StartedAt":"0001-01-01T00:00:00Z"}
            """)!;
        Assert.That(seen.State, Is.EqualTo(ContainerState.Created));
        Assert.That(seen.ExitCode, Is.Null);
        Assert.That(seen.Error, Is.EqualTo("port taken"));
        Assert.That(seen.StartedAt, Is.Null);
    }

    [Test]
    public void A_running_container_reports_health_and_each_port_once_for_both_ip_families()
    {
        var seen = Inspect("""
            "State":{"Status":"running","Pid":7,"StartedAt":"2026-11-20T18:00:00Z","Health":{"Status":"starting"}},
            "NetworkSettings":{"Ports":{"81/tcp":null,"53/udp":[{"HostIp":"::","HostPort":"49154"}],
              "80/tcp":[{"HostIp":"0.0.0.0","HostPort":"49153"},{"HostIp":"::","HostPort":"49155"}]}}
            """)!;
        Assert.That(seen.Pid, Is.EqualTo(7));
        Assert.That(seen.ExitCode, Is.Null);
        Assert.That(seen.Health, Is.EqualTo(ContainerHealth.Starting));
        Assert.That(seen.Ports, Is.EqualTo(new[]
        {
            new PortConfig { Target = 53, Protocol = PortProtocol.Udp, Published = 49154, Mode = PublishMode.Host },
            new PortConfig { Target = 80, Published = 49153, Mode = PublishMode.Host },
        }));
    }

    [Test]
    public void A_port_bound_to_one_address_reports_that_address()
    {
        var seen = Inspect("""
            "State":{"Status":"running"},
            "NetworkSettings":{"Ports":{"80/tcp":[{"HostIp":"127.0.0.1","HostPort":"81"},{"HostIp":"::1","HostPort":"81"}]}}
            """)!;
        Assert.That(seen.Ports.Select(port => (port.HostIp, port.Published)), Is.EqualTo(new[] { ("127.0.0.1", 81u), ("::1", 81u) }));
    }

    [Test]
    public void Exposed_TCP_ports_are_reported()
    {
        var details = Parse($$$"""
            {"Id":"c1","State":{"Status":"running"},"Config":{"Labels":{{{Labels}}},
              "ExposedPorts":{"8080/tcp":{},"53/udp":{},"80/tcp":{} } } }
            """);
        Assert.That(ObservationReader.Read(details, RuntimeTasks.Cluster)!.Exposed, Is.EqualTo(new uint[] { 80, 8080 }));
    }

    [TestCase("Up 3 minutes (healthy)", ContainerHealth.Healthy)]
    [TestCase("Up 3 minutes (unhealthy)", ContainerHealth.Unhealthy)]
    [TestCase("Up 1 second (health: starting)", ContainerHealth.Starting)]
    [TestCase("Up 3 minutes", ContainerHealth.None)]
    public void Health_is_parsed_from_the_list_status_text(string status, ContainerHealth health)
    {
        var summary = JsonSerializer.Deserialize<Engine.ContainerListResponse[]>($$"""[{"Id":"c1","State":"running","Status":"{{status}}","Labels":{{Labels}},"Ports":null}]""")!.Single();
        Assert.That(ObservationReader.Read(summary, RuntimeTasks.Cluster)!.Health, Is.EqualTo(health));
    }

    [Test]
    public void Tty_is_read_from_a_label_because_the_list_omits_it()
    {
        const string labels = """{"swarmnet.cluster.id":"cluster1","swarmnet.task.id":"t1","swarmnet.tty":"true"}""";
        var summary = JsonSerializer.Deserialize<Engine.ContainerListResponse[]>($$"""[{"Id":"c1","State":"running","Labels":{{labels}}}]""")!;
        Assert.That(ObservationReader.Read(summary.Single(), RuntimeTasks.Cluster)!.Tty);
    }

    [TestCase("null")]
    [TestCase("{}")]
    [TestCase("""{"swarmnet.cluster.id":"another","swarmnet.task.id":"t1"}""")]
    [TestCase("""{"swarmnet.cluster.id":"cluster1"}""")]
    public void A_foreign_container_is_ignored_by_the_reader(string labels) =>
        Assert.That(Inspect("\"State\":{\"Status\":\"running\"}", labels), Is.Null);

    [TestCase("{}")]
    [TestCase("""{"State":null,"Config":null,"NetworkSettings":null}""")]
    public void Nothing_but_nulls_is_tolerated(string json) =>
        Assert.That(ObservationReader.Read(Parse(json), RuntimeTasks.Cluster), Is.Null);

    [Test]
    public void Every_answer_can_be_read_from_an_empty_object()
    {
        var info = JsonSerializer.Deserialize<Engine.SystemInfoResponse>("""{"Plugins":null}""")!;
        Assert.That(InfoReader.Read(info).Plugins, Is.Empty);
        var stats = JsonSerializer.Deserialize<Engine.ContainerStatsResponse>("""{"memory_stats":{}}""")!;
        Assert.That(StatsReader.Read(stats, 100), Is.EqualTo(new ContainerStats(0, 0, 0, 0)));
    }

    [Test]
    public void The_resources_that_an_engine_declares_are_read_and_nonsense_is_left_out()
    {
        var info = JsonSerializer.Deserialize<Engine.SystemInfoResponse>("""
            {"GenericResources":[{"DiscreteResourceSpec":{"Kind":"ssd","Value":3}},{"NamedResourceSpec":{"Kind":"gpu","Value":"one"}},
             {},{"DiscreteResourceSpec":{"Kind":"none","Value":0}},{"NamedResourceSpec":{"Kind":"","Value":"x"}}]}
            """)!;
        Assert.That(InfoReader.Read(info).Resources.Generic, Is.EqualTo(new[]
        {
            new GenericResource { Kind = "ssd", Count = 3 }, new GenericResource { Kind = "gpu", Unit = "one" },
        }));
    }

    [TestCase("""{"total_inactive_file":30,"inactive_file":20}""", 70)]
    [TestCase("""{"inactive_file":20}""", 80)]
    [TestCase("""{"inactive_file":200}""", 0)]
    public void Memory_in_use_leaves_out_the_cache_of_either_cgroup_version(string counters, long bytes)
    {
        var json = $$$"""
            {"cpu_stats":{"cpu_usage":{"total_usage":5}},"pids_stats":{"current":2},
             "memory_stats":{"usage":100,"limit":1000,"stats":{{{counters}}}}}
            """;
        var reading = JsonSerializer.Deserialize<Engine.ContainerStatsResponse>(json)!;
        Assert.That(StatsReader.Read(reading, hostMemory: 1001), Is.EqualTo(new ContainerStats(5, bytes, 1000, 2)));
        var unlimited = StatsReader.Read(reading, hostMemory: 1000);
        Assert.That(unlimited.MemoryLimitBytes, Is.Zero, "the host's memory is no limit");
    }

    [Test]
    public void Bytes_of_all_disks_and_networks_are_summed()
    {
        var reading = JsonSerializer.Deserialize<Engine.ContainerStatsResponse>("""
            {"blkio_stats":{"io_service_bytes_recursive":[{"major":8,"op":"Read","value":3},{"major":9,"op":"read","value":4},
              {"major":8,"op":"Write","value":5},{"major":8,"op":"Total","value":8}]},
             "networks":{"eth0":{"rx_bytes":1,"tx_bytes":2},"eth1":{"rx_bytes":10,"tx_bytes":20}}}
            """)!;
        var stats = StatsReader.Read(reading, hostMemory: 0);
        Assert.That((stats.Disk, stats.Network), Is.EqualTo((new ByteCounts(7, 5), new ByteCounts(11, 22))));
    }

    private static ContainerObservation? Inspect(string rest, string labels = Labels) => ObservationReader.Read(
        Parse($$"""{"Id":"c1","Config":{"Labels":{{labels}}},{{rest}}}"""), RuntimeTasks.Cluster);

    private static Engine.ContainerInspectResponse Parse(string json) =>
        JsonSerializer.Deserialize<Engine.ContainerInspectResponse>(json)!;

    private static DateTimeOffset Moment(string text) => DateTimeOffset.Parse(text, CultureInfo.InvariantCulture);
}
