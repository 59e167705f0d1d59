using System.Net;
using FsCheck.Fluent;
using Orchestrator.NodeAgent.Networks.Dns;
using Orchestrator.Tests.Support.Networks;

namespace Orchestrator.Tests.Unit.Networks;

public sealed class ClusterResolverTests
{
    private static readonly DnsTable Table = new()
    {
        ZonesByIp = { ["10.0.1.5"] = [1], ["10.0.2.5"] = [2], ["10.0.3.5"] = [3], ["10.0.1.6"] = [1, 3], ["10.0.9.1"] = [] },
        Zones =
        {
            [1] = new DnsZone
            {
                Name = "My_Net",
                Records =
                {
                    ["web"] = new AddressRecords(["10.0.1.2"], ["fd00::2"], IsVirtual: true),
                    ["tasks.web"] = new AddressRecords(["10.0.1.5", "10.0.1.6"], []),
                    ["web.1"] = new AddressRecords(["10.0.1.5"], ["fd00::5"], IsTask: true),
                    ["four"] = new AddressRecords(["10.0.1.9"], []),
                    ["a\"b $(x)"] = new AddressRecords(["10.0.1.10"], []),
                    ["größe"] = new AddressRecords(["10.0.1.11"], []),
                    ["api.example.com"] = new AddressRecords(["10.0.1.12"], []),
                    ["many"] = new AddressRecords([.. Enumerable.Range(0, 200).Select(i => $"10.0.4.{i}")], []),
                    ["empty"] = new AddressRecords([], []),
                },
            },
            [2] = new DnsZone { Name = "other", Records = { ["db"] = new AddressRecords(["10.0.2.7"], []) } },
            [3] = new DnsZone
            {
                Name = "vault", Internal = true,
                Records = { ["web"] = new AddressRecords(["10.0.3.7"], []), ["key"] = new AddressRecords(["10.0.3.8"], []) },
            },
        },
    };

    [TestCase("web", DnsMessages.A, "10.0.1.2 600")]
    [TestCase("web", DnsMessages.Aaaa, "fd00::2 600")]
    [TestCase("web", DnsMessages.Any, "10.0.1.2 600,fd00::2 600")]
    [TestCase("web.my_net", DnsMessages.A, "10.0.1.2 600")]
    [TestCase("tasks.web", DnsMessages.A, "10.0.1.5 5,10.0.1.6 5")]
    [TestCase("tasks.web.MY_NET", DnsMessages.A, "10.0.1.5 5,10.0.1.6 5")]
    [TestCase("web.1", DnsMessages.A, "10.0.1.5 5")]
    [TestCase("four", DnsMessages.Aaaa, "", Description = "known, without that type: nobody else is asked")]
    [TestCase("four", 15, "", Description = "MX")]
    [TestCase("empty", DnsMessages.A, "")]
    [TestCase("a\"b $(x)", DnsMessages.A, "10.0.1.10 5")]
    [TestCase("GRÖßE", DnsMessages.A, "10.0.1.11 5")]
    [TestCase("api.example.com", DnsMessages.A, "10.0.1.12 5")]
    public void A_task_finds_the_names_of_its_networks(string name, int type, string expected)
    {
        var answer = Answer("10.0.1.5", DnsMessages.Ask(name, type));
        Assert.That(answer.Reason, Is.Zero);
        Assert.That(answer.Name, Is.EqualTo(name), "as it was asked");
        Assert.That(answer.Id, Is.EqualTo(0x1234));
        Assert.That(answer.Records.Order(), Is.EqualTo(expected.Split(',', StringSplitOptions.RemoveEmptyEntries)));
    }

    [TestCase("10.0.1.5", "db")]
    [TestCase("10.0.1.5", "db.other")]
    [TestCase("10.0.1.5", "example.com")]
    [TestCase("10.0.1.5", "web.other")]
    [TestCase("10.0.2.5", "web")]
    [TestCase("10.0.1.6", "nobody", Description = "on an internal network and another one")]
    public void Others_are_asked_for_what_is_on_none_of_its_networks(string asker, string name)
    {
        var decision = Decide(asker, DnsMessages.Ask(name, DnsMessages.A));
        Assert.That(decision.Reply, Is.Null);
        Assert.That(decision.Upstream!.Name, Is.EqualTo(name));
    }

    [Test]
    public void NS_SOA_TXT_SRV_and_CAA_queries_for_a_cluster_name_are_forwarded([Values(2, 6, 16, 33, 257)] int type) =>
        Assert.That(Decide("10.0.1.5", DnsMessages.Ask("api.example.com", type)).Upstream, Is.Not.Null);

    [TestCase("10.0.3.5", "example.com", Description = "only on an internal network")]
    [TestCase("10.0.3.5", "secret.of.mine.example.com")]
    [TestCase("10.0.9.1", "web")]
    [TestCase("192.0.2.1", "web", Description = "no task of ours")]
    public void Nothing_outside_is_asked_for_those_who_may_not_go_there(string asker, string name)
    {
        var answer = Answer(asker, DnsMessages.Ask(name, DnsMessages.A));
        Assert.That((answer.Reason, answer.Name), Is.EqualTo((5, name)));
    }

    [Test]
    public void The_first_network_that_has_a_name_gives_it_and_each_can_be_said()
    {
        Assert.That(Answer("10.0.1.6", DnsMessages.Ask("web", DnsMessages.A)).Records, Is.EqualTo(new[] { "10.0.1.2 600" }));
        Assert.That(Answer("10.0.1.6", DnsMessages.Ask("web.vault", DnsMessages.A)).Records, Is.EqualTo(new[] { "10.0.3.7 5" }));
        Assert.That(Answer("10.0.1.6", DnsMessages.Ask("key", DnsMessages.A)).Records, Is.EqualTo(new[] { "10.0.3.8 5" }));
    }

    [TestCase("5.1.0.10.in-addr.arpa")]
    [TestCase("5.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.d.f.ip6.arpa")]
    public void The_address_of_a_task_leads_to_its_name(string address)
    {
        var answer = Answer("10.0.1.6", DnsMessages.Ask(address, DnsMessages.Pointer));
        Assert.That(answer.Records, Is.EqualTo(new[] { "\u0003web\u00011\u0006My_Net\0 5" }));
    }

    [TestCase("9.1.0.10.in-addr.arpa")]
    [TestCase("5.1.0.in-addr.arpa")]
    [TestCase("999.1.0.10.in-addr.arpa")]
    [TestCase("x.ip6.arpa")]
    public void An_address_of_nobody_here_is_others_business(string address) =>
        Assert.That(Decide("10.0.1.6", DnsMessages.Ask(address, DnsMessages.Pointer)).Upstream, Is.Not.Null);

    [Test]
    public void Each_task_is_the_first_one_now_and_then()
    {
        var seed = 7u;
        var chance = new Randomness(() => (seed = (seed * 1664525) + 1013904223) / 4294967296.0);
        var first = Enumerable.Range(0, 400)
            .Select(_ => DnsMessages.Read(Decide("10.0.1.5", DnsMessages.Ask("tasks.web", DnsMessages.A), chance: chance).Reply!))
            .CountBy(answer => answer.Records[0]).ToDictionary();
        Assert.That(first.Values, Has.Count.EqualTo(2).And.All.InRange(150, 250));
    }

    [Test]
    public void What_does_not_fit_is_cut_and_comes_whole_over_a_stream()
    {
        var usual = Decide("10.0.1.5", DnsMessages.Ask("many", DnsMessages.A)).Reply!;
        Assert.That(usual, Has.Length.InRange(490, 512));
        Assert.That(DnsMessages.Read(usual).IsCut);
        var larger = Decide("10.0.1.5", DnsMessages.Ask("many", DnsMessages.A, room: 65000)).Reply!;
        Assert.That(larger, Has.Length.InRange(1210, 1232));
        Assert.That((DnsMessages.Read(larger).IsCut, DnsMessages.Read(larger).IsExtended), Is.EqualTo((true, true)));
        var whole = DnsMessages.Read(Decide("10.0.1.5", DnsMessages.Ask("many", DnsMessages.A), isStream: true).Reply!);
        Assert.That((whole.IsCut, whole.Records.Count), Is.EqualTo((false, 200)));
    }

    [Test]
    public void What_is_no_question_is_answered_by_its_kind_of_mistake_and_answers_never()
    {
        var update = DnsMessages.Ask("web", DnsMessages.A, flags: 0x2800);
        Assert.That(Decide("10.0.1.5", update).Reply![3] & 15, Is.EqualTo(4));
        Assert.That(Decide("10.0.1.5", DnsMessages.Ask("web", DnsMessages.A)[..^3]).Reply![3] & 15, Is.EqualTo(1));
        Assert.That(Decide("10.0.1.5", DnsMessages.Ask("web", DnsMessages.A, flags: 0x8180)), Is.EqualTo(default(DnsDecision)));
        Assert.That(Decide("10.0.1.5", new byte[11]), Is.EqualTo(default(DnsDecision)));
    }

    [Test]
    public void A_dot_within_a_label_is_no_other_name()
    {
        byte[] asked = [.. DnsMessages.Ask("", DnsMessages.A)[..12], 5, .. "web.1"u8, 0, 0, 1, 0, 1];
        Assert.That(Decide("10.0.1.5", asked).Upstream, Is.Not.Null);
    }

    [Test]
    public void Any_bytes_get_an_answer_of_at_most_that_room_or_none() => Prop.ForAll<byte[], byte[]>((head, tail) =>
    {
        byte[][] messages = [[.. head, .. tail], [0, 1, 1, 0, 0, 1, 0, 0, 0, 0, 0, 1, .. head, .. tail],
            [.. DnsMessages.Ask("many", DnsMessages.A, room: 900)[..^11], .. tail]];
        foreach (var message in messages)
            if (Decide("10.0.1.5", message).Reply is { } reply)
                Assert.That(reply, Has.Length.InRange(12, 1232));
    }).CheckSeeded();

    private static DnsAnswer Answer(string asker, byte[] message) => DnsMessages.Read(Decide(asker, message).Reply!);

    private static DnsDecision Decide(string asker, byte[] message, bool isStream = false, Randomness? chance = null) =>
        ClusterResolver.Decide(
            DnsOrigin.Of(Table, IPAddress.Parse(asker), _ => null), message, isStream, chance ?? new Randomness(() => 0));
}
