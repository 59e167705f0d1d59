using Orchestrator.Core.Serialization;
using Orchestrator.Raft.Algorithm;
using Orchestrator.Raft.Transport;
using Orchestrator.Tests.Support.Security;

namespace Orchestrator.Tests.Unit.Raft.Transport;

/// <summary>Two members over real TLS on the loopback.</summary>
public sealed class PeerTransportTests
{
    private TestPki _pki = null!;
    private PeerHost _a = null!;
    private PeerHost _b = null!;

    private static DateTimeOffset Now => TimeProvider.System.GetUtcNow();

    [SetUp]
    public async Task SetUp()
    {
        _pki = new TestPki(Now.AddDays(-1));
        _a = new PeerHost(0xA, _pki.Manager(Now));
        _b = new PeerHost(0xB, _pki.Manager(Now));
        _a.Attach();
        await _b.ListenAsync();
    }

    [TearDown]
    public async Task TearDown()
    {
        await _a.DisposeAsync();
        await _b.DisposeAsync();
        _pki.Dispose();
    }

    [Test, CancelAfter(60_000)]
    public async Task Messages_arrive_in_order_and_in_one_piece(CancellationToken ct)
    {
        _a.Follow(_b);
        await _a.SendUntilReceivedAsync(_b, ct);
        var large = new byte[8 * 1024 * 1024];
        new Random(1).NextBytes(large);
        _a.Transport.Send(new Message.Append(_a.Id, _b.Id, 2, default, [new LogEntry(1, 2, EntryKind.Command, large)], 0, 0));
        for (var i = 1UL; i <= 100; i++)
            _a.Transport.Send(new Message.ReadIndex(_a.Id, _b.Id, 2, i));
        var append = await NextAsync<Message.Append>(ct);
        Assert.That(append.Entries[0].Payload.Span.SequenceEqual(large), Is.True);
        for (var i = 1UL; i <= 100; i++)
            Assert.That((await NextAsync<Message.ReadIndex>(ct)).RequestId, Is.EqualTo(i));
    }

    [Test, CancelAfter(60_000)]
    public async Task A_lost_connection_is_reported_and_reestablished(CancellationToken ct)
    {
        _a.Follow(_b);
        await _a.SendUntilReceivedAsync(_b, ct);
        await _a.UntilLinkAsync(_b, link => link.IsUp, ct);
        var port = int.Parse(_b.Address.Split(':')[1], System.Globalization.CultureInfo.InvariantCulture);
        await _b.CloseAsync();
        Assert.That(await _a.LosesAsync(ct), Is.EqualTo(_b.Id));
        Assert.That(_a.Transport.LinkTo(_b.Id).IsUp, Is.False);
        await _a.UntilLinkAsync(_b, link => link.Problem.Contains("cannot reach", StringComparison.Ordinal), ct);
        await _b.ListenAsync(port);
        await _a.SendUntilReceivedAsync(_b, ct);
        await _a.UntilLinkAsync(_b, link => link is { IsUp: true, Problem: "" }, ct);
    }

    [Test, CancelAfter(60_000)]
    public async Task An_unknown_peer_is_reached_at_its_advertised_address(CancellationToken ct)
    {
        await _a.ListenAsync();
        _b.Attach();
        foreach (var useless in new[] { "", "nonsense", "127.0.0.1", "127.0.0.1:0" })
            _b.Transport.AddAddress(_a.Id, useless);
        Assert.That(_b.Transport.LinkTo(_a.Id).Problem, Is.EqualTo("the manager's address is unknown"));
        _b.Transport.AddAddress(_a.Id, _a.Address);
        await _b.SendUntilReceivedAsync(_a, ct);
    }

    [Test, CancelAfter(60_000)]
    public async Task An_advertised_address_overrides_a_stale_one_in_the_log(CancellationToken ct)
    {
        await _a.ListenAsync();
        _b.Attach();
        _b.Transport.SetPeers(new Membership
        {
            Incarnation = 7, Members = [_a.AsMember with { Address = "127.0.0.1:1" }],
        });
        await _b.UntilLinkAsync(_a, link => link.Problem.Contains("cannot reach", StringComparison.Ordinal), ct);
        _b.Transport.AddAddress(_a.Id, _a.Address);
        await _b.SendUntilReceivedAsync(_a, ct);
    }

    [Test, CancelAfter(60_000)]
    public async Task A_returning_peer_is_reconnected_without_backoff([Values] bool isElsewhere, CancellationToken ct)
    {
        await _a.ListenAsync();
        var port = int.Parse(_a.Address.Split(':')[1], System.Globalization.CultureInfo.InvariantCulture);
        await _a.CloseAsync();
        await using var patient = new PeerHost(
            0xC, _pki.Manager(Now), new PeerOptions { Retry = new Backoff(TimeSpan.FromHours(1), TimeSpan.FromHours(1)) });
        patient.Attach();
        patient.Follow(_a);
        await patient.UntilLinkAsync(_a, link => link.Problem.Contains("cannot reach", StringComparison.Ordinal), ct);
        await _a.ListenAsync(isElsewhere ? 0 : port);
        patient.Transport.AddAddress(_a.Id, _a.Address);
        await patient.SendUntilReceivedAsync(_a, ct);
    }

    [Test, CancelAfter(60_000)]
    public async Task A_new_address_is_followed(CancellationToken ct)
    {
        await using var moved = new PeerHost(0xB, _pki.Manager(Now));
        await moved.ListenAsync();
        _a.Follow(_b);
        await _a.SendUntilReceivedAsync(_b, ct);
        _a.Follow(moved);
        await _a.SendUntilReceivedAsync(moved, ct);
    }

    [Test, CancelAfter(60_000)]
    public async Task Memory_for_a_stalled_peer_is_bounded_by_the_queue(CancellationToken ct)
    {
        var blocked = new TaskCompletionSource();
        _b.Gate = blocked.Task;
        var options = _a.Options;
        _a.Follow(_b);
        await _a.UntilLinkAsync(_b, link => link.IsUp, ct);
        var payload = new byte[1024 * 1024];
        for (var i = 0; i < 500; i++)
            _a.Transport.Send(new Message.Forward(_a.Id, _b.Id, 1, payload));
        Assert.That(_a.Transport.QueuedTo(_b.Id), Is.LessThanOrEqualTo(options.QueuedBytes));
        blocked.SetResult();
        Assert.That((await NextAsync<Message.Forward>(ct)).Command.Length, Is.EqualTo(payload.Length));
    }

    [Test, CancelAfter(60_000)]
    public async Task The_format_of_a_peer_is_known_while_connected_and_may_change(CancellationToken ct)
    {
        foreach (var format in new[] { 5, 4 })
        {
            var member = new PeerHost(0xC, _pki.Manager(Now));
            await using (member)
            {
                member.Attach(format);
                member.Follow(_b);
                await _b.UntilLinkAsync(member, link => link.Format == format, ct);
            }
            await _b.UntilLinkAsync(member, link => link.Format == 0, ct);
        }
    }

    [Test]
    public void Closing_an_old_stream_does_not_affect_the_current_one()
    {
        var former = _b.Transport.Connect(_a.Id, 5);
        var present = _b.Transport.Connect(_a.Id, 4);
        former.Dispose();
        Assert.That(_b.Transport.LinkTo(_a.Id).Format, Is.EqualTo(4));
        present.Dispose();
        Assert.That(_b.Transport.LinkTo(_a.Id).Format, Is.Zero);
    }

    [Test]
    public void A_hello_without_a_format_defaults_to_format_4()
    {
        var hello = RecordSerializer.Serialize(new PeerHello { Protocol = 1, From = 2, To = 3, Address = "" });
        Assert.That(hello, Is.EqualTo(new byte[] { 0x96, 1, 2, 3, 0, 0xa0, 4 }));
        Assert.That(RecordSerializer.Deserialize<PeerHello>(new byte[] { 0x95, 1, 2, 3, 0, 0xa0 }).Format, Is.EqualTo(4));
    }

    [Test, CancelAfter(60_000)]
    public async Task Another_incarnation_is_refused(CancellationToken ct)
    {
        _b.Status = _b.Status with { Membership = new Membership { Incarnation = 8 } };
        await ExpectRefusalAsync("another incarnation of the cluster", ct);
    }

    [Test, CancelAfter(60_000)]
    public async Task A_removed_member_is_rejected_and_its_open_stream_ends(CancellationToken ct)
    {
        _a.Follow(_b);
        await _a.SendUntilReceivedAsync(_b, ct);
        await _a.UntilLinkAsync(_b, link => link.IsUp, ct);
        _b.Status = _b.Status with { Committed = _b.Status.Membership with { Removed = [_a.Id] } };
        _a.Transport.Send(new Message.ReadIndex(_a.Id, _b.Id, 1, 1));
        Assert.That(await _a.LosesAsync(ct), Is.EqualTo(_b.Id));
        await _a.UntilLinkAsync(_b, link => link.Problem.Contains("was removed from the Raft group", StringComparison.Ordinal), ct);
    }

    [Test, CancelAfter(60_000)]
    public async Task A_removed_member_can_send_a_last_append_reply_on_an_open_stream(CancellationToken ct)
    {
        _a.Follow(_b);
        await _a.SendUntilReceivedAsync(_b, ct);
        _b.Status = _b.Status with { Committed = _b.Status.Membership with { Removed = [_a.Id] } };
        _a.Transport.Send(new Message.AppendReply(_a.Id, _b.Id, 2, Accepted: true, default, ReadRound: 9));
        Assert.That((await NextAsync<Message.AppendReply>(ct)).ReadRound, Is.EqualTo(9));
    }

    [Test, CancelAfter(60_000)]
    public async Task A_member_with_an_uncommitted_removal_still_needs_its_own_certificate(CancellationToken ct)
    {
        var members = new Membership { Incarnation = 7, Members = [_a.AsMember] };
        _b.Status = _b.Status with { Committed = members, Membership = members.Remove(_a.Id) };
        _a.Follow(_b);
        await _a.SendUntilReceivedAsync(_b, ct);
        await using var impostor = new PeerHost(0xA, _pki.Manager(Now));
        impostor.Attach();
        impostor.Follow(_b);
        await impostor.UntilLinkAsync(_b, link => link.Problem.Contains("but the certificate belongs to node", StringComparison.Ordinal), ct);
    }

    [Test, CancelAfter(60_000)]
    public async Task A_stream_addressed_to_another_member_is_rejected(CancellationToken ct)
    {
        _b.Status = _b.Status with { Self = new MemberId(0xBB) };
        await ExpectRefusalAsync("this is member bb, not b", ct);
    }

    [Test, CancelAfter(60_000)]
    public async Task The_certificate_must_be_that_of_the_member_s_node(CancellationToken ct)
    {
        var impostor = new Member(_a.Id, "another-node", "", true);
        _b.Status = _b.Status with { Membership = new Membership { Incarnation = 7, Members = [impostor] } };
        await ExpectRefusalAsync("but the certificate belongs to node", ct);
    }

    [Test, CancelAfter(60_000)]
    public async Task A_host_that_is_not_in_Raft_yet_responds_not_ready(CancellationToken ct)
    {
        _b.Receiver = null;
        await ExpectRefusalAsync("not ready yet", ct);
    }

    [Test, CancelAfter(60_000)]
    public async Task A_worker_is_refused(CancellationToken ct)
    {
        await using var worker = new PeerHost(0xC, _pki.Node(NodeRole.Worker, Now));
        worker.Attach();
        worker.Follow(_b);
        await worker.UntilLinkAsync(_b, link => link.Problem.Contains("only managers", StringComparison.Ordinal), ct);
    }

    [Test, CancelAfter(60_000)]
    public async Task A_demoted_manager_is_rejected_and_its_open_stream_ends(CancellationToken ct)
    {
        _a.Follow(_b);
        await _a.SendUntilReceivedAsync(_b, ct);
        await _a.UntilLinkAsync(_b, link => link.IsUp, ct);
        _b.IsManager = peer => peer.NodeId.Value != _a.AsMember.Node;
        _a.Transport.Send(new Message.ReadIndex(_a.Id, _b.Id, 1, 1));
        Assert.That(await _a.LosesAsync(ct), Is.EqualTo(_b.Id));
        await _a.UntilLinkAsync(_b, link => link.Problem.Contains("but is not a manager", StringComparison.Ordinal), ct);
    }

    [Test, CancelAfter(60_000)]
    public async Task A_peer_that_has_left_still_receives_the_last_messages(CancellationToken ct)
    {
        _a.Follow(_b);
        await _a.SendUntilReceivedAsync(_b, ct);
        _a.Follow();
        _a.Transport.Send(new Message.ReadIndex(_a.Id, _b.Id, 2, 9));
        Assert.That((await NextAsync<Message.ReadIndex>(ct)).RequestId, Is.EqualTo(9));
    }

    private async Task ExpectRefusalAsync(string text, CancellationToken ct)
    {
        _a.Follow(_b);
        await _a.UntilLinkAsync(_b, link => link.Problem.Contains(text, StringComparison.Ordinal), ct);
        Assert.That(_a.Transport.LinkTo(_b.Id).IsUp, Is.False);
    }

    private async Task<T> NextAsync<T>(CancellationToken ct) where T : Message
    {
        while (true)
            if (await _b.ReceiveAsync(ct) is T message)
                return message;
    }
}
