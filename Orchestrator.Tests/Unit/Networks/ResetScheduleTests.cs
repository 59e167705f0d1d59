using System.Net;
using System.Net.Sockets;
using Orchestrator.NodeAgent.Networks.Linux;
using Orchestrator.NodeAgent.Networks.Routing;

namespace Orchestrator.Tests.Unit.Networks;

public sealed class ResetScheduleTests
{
    /// <param name="refused">for each second, whether the task has no route; the last character continues</param>
    [TestCase("x", 0u, "10 12 14 16 18")]
    [TestCase("x", RouterRules.ResetMark, "0 2 4 6 8")]
    [TestCase("xxxxxxxx.x", 0u, "19 21 23 25 27")]
    [TestCase(".", 0u, "10 12 14 16 18")]
    [TestCase("......................x", 0u, "10 12 14 16 18 32 34 36 38 40")]
    public void Challenges_start_after_an_uninterrupted_delay_and_end(string refused, uint mark, string expected)
    {
        var server = IPEndPoint.Parse("10.0.1.11:80");
        var flow = new Flow(ProtocolType.Tcp, "ESTABLISHED", server.Address, 80, server, IPEndPoint.Parse("10.0.1.12:999"), mark);
        var schedule = new ResetSchedule(TimeSpan.FromSeconds(10));
        List<int> challenges = [];

        for (var second = 0; second == 0 || (second < 60 && schedule.Contains(flow)); second++)
        {
            var isRefused = refused[Math.Min(second, refused.Length - 1)] == 'x';
            if (schedule.Advance([flow], _ => isRefused, TimeSpan.FromSeconds(second)).Count > 0)
                challenges.Add(second);
        }

        Assert.That((string.Join(' ', challenges), schedule.IsPending), Is.EqualTo((expected, false)));
    }
}
