using Docker.DotNet.Models;
using Orchestrator.Executable.DaemonHost;
using Orchestrator.NodeAgent.Runtime.Docker;
using Orchestrator.NodeAgent.Tasks;

namespace Orchestrator.Tests.Unit.Runtime;

/// <summary>What a node adds to a task that does not ask for it.</summary>
public sealed class TaskDefaultsTests
{
    private const long GiB = 1L << 30;

    [TestCase("", "json-file", "json-file max-file=3 max-size=10m")]
    [TestCase(" max-file=5", "json-file", "json-file max-file=5 max-size=10m")]
    [TestCase("", "json-file max-file=9", "json-file max-size=10m")]
    [TestCase("json-file", "journald max-size=1m", "json-file max-file=3 max-size=10m")]
    [TestCase("", "json-file max-size=1g", "")]
    [TestCase(" max-size=1g", "json-file", " max-size=1g")]
    [TestCase("", "local", "")]
    [TestCase("syslog", "json-file", "syslog")]
    public void Logs_rotate_unless_the_service_or_the_engine_decides(string own, string engine, string expected)
    {
        var result = LogRotation.Limit(Parse(own), Parse(engine));
        var options = result.Config!.Select(option => $" {option.Key}={option.Value}").Order(StringComparer.Ordinal);
        Assert.That(result.Type + string.Concat(options), Is.EqualTo(expected));

        static LogConfig Parse(string text) => new()
        {
            Type = text.Split(' ')[0],
            Config = text.Split(' ').Skip(1).Select(pair => pair.Split('=')).ToDictionary(pair => pair[0], pair => pair[1]),
        };
    }

    [Test]
    public void A_task_above_its_reservation_is_killed_before_one_within_it([Values] bool canLower)
    {
        var random = new Random(1);
        for (var round = 0; round < 1000; round++)
        {
            var host = random.NextInt64(GiB, 64 * GiB);
            var reserved = random.NextInt64(1, host * 6 / 10);
            var within = Badness(random.NextInt64(reserved), reserved, host);
            var other = random.Next(2) * random.NextInt64(host - reserved);
            Assert.That(Badness(other + (host / 500), other, host), Is.GreaterThan(within));
        }

        double Badness(long used, long reserved, long host)
        {
            var score = OomScores.Of(reserved, host, canLower);
            Assert.That(score, Is.InRange(canLower ? -999 : 0, 1000));
            return (1000.0 * used / host) + score;
        }
    }

    [TestCase("0::/system.slice/swarmnet.service", "swarmnet.service")]
    [TestCase("1:name=systemd:/system.slice/cluster.service/daemon", "cluster.service")]
    [TestCase("0::/user.slice/user-0.slice/user@0.service/app.slice/swarmnet.service", null)]
    public void Only_a_system_service_gets_a_shutdown_unit(string group, string? unit) =>
        Assert.That(ShutdownUnit.UnitOf([group]), Is.EqualTo(unit));
}
