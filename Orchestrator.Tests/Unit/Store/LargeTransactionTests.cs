using Orchestrator.Control;
using Orchestrator.Control.Store;
using Orchestrator.Tests.Support.Sessions;

namespace Orchestrator.Tests.Unit.Store;

public sealed class LargeTransactionTests
{
    private StateStore _store = null!;
    private DirectProposer _log = null!;

    private IEnumerable<TransactionPart> Parts => _store.Current.All(StoredKinds.TransactionParts).Values;

    [SetUp]
    public void SetUp()
    {
        _store = new StateStore();
        _log = new DirectProposer(_store) { MaxBytes = IProposer.MaxCommandBytes };
    }

    /// <summary>Its data is all zeros, so most of its parts are equal.</summary>
    internal static Config LargeConfig(string name = "large", int mebibytes = 9) =>
        new() { Id = new FileId(name), Name = name, Data = new byte[mebibytes << 20] };

    [Test]
    public async Task Equal_parts_are_stored_once_and_watchers_see_the_changes()
    {
        var applied = await _log.ProposeAsync(Transaction.Of(Change.Create(LargeConfig())), default);
        Assert.That(_store.Current.Configs["large"].Data.Length, Is.EqualTo(9 << 20));
        Assert.That(_store.ChangeSince(applied.Index - 1)!.Keys, Has.Member(new ChangedKey(Table.Configs, "large")));
        Assert.That(Parts, Is.Empty);
    }

    [Test]
    public async Task A_rejected_transaction_changes_nothing_and_leaves_no_part()
    {
        var small = LargeConfig("small", mebibytes: 0);
        _log.BeOvertakenBy(Change.Create(small));
        var applied = await _log.ProposeAsync(
            Transaction.Of(Change.Create(LargeConfig()), Change.Create(small)), default);
        Assert.That(applied.Rejection, Is.EqualTo(new Rejection(RefusalKind.Exists, "Configs/small")));
        Assert.That(_store.Current.Configs.Keys, Is.EqualTo((string[])["small"]));
        Assert.That(Parts, Is.Empty);
    }

    [Test]
    public async Task A_transaction_whose_part_another_one_has_consumed_is_rejected()
    {
        _log.Apply(Change.Create(new TransactionPart { Digest = "own" }));
        var applied = await _log.ProposeAsync(new Transaction { Parts = ["own", "shared"] }, default);
        Assert.That(applied.Rejection?.Kind, Is.EqualTo(RefusalKind.Missing));
        Assert.That(Parts, Is.Empty);
    }

    [Test]
    public void A_new_leader_deletes_an_abandoned_part_once_its_proposer_cannot_need_it()
    {
        _log.Apply(Change.Create(new TransactionPart { Digest = "left" }));
        var controller = new AbandonedPartController();
        var key = controller.KeysOf(new StateChange(_store.Current, null), StateSnapshot.Empty).Single();
        var context = new ReconcileContext(_store.Current, DateTimeOffset.UnixEpoch, IdSource.Secure);
        var due = controller.Decide(context, key).RequeueAt!.Value;
        Assert.That(controller.Decide(context with { Now = context.Now.AddMinutes(5) }, key).Parts, Is.Empty);
        _log.Apply(controller.Decide(context with { Now = due }, key).Parts.Single());
        Assert.That(Parts, Is.Empty);
    }
}
