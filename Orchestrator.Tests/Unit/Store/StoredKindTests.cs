using System.Buffers;
using Orchestrator.Control.Store;
using Orchestrator.Core.Serialization;
using Orchestrator.Tests.Unit.Rules;
using Orchestrator.Tests.Unit.Serialization;

namespace Orchestrator.Tests.Unit.Store;

/// <summary>Finds the kinds by reflection, so a new kind is covered without a change here.</summary>
public sealed class StoredKindTests
{
    private static IEnumerable<Type> RecordTypes => ProductAssemblies.Types
        .Where(type => !type.IsAbstract && type.IsAssignableTo(typeof(IStoreObject)));

    [Test]
    public void Every_table_has_a_descriptor_and_a_union_tag_of_the_same_number()
    {
        Assert.That(StoredKinds.ByTable.Select(kind => kind.Table), Is.EqualTo(Enum.GetValues<Table>()));
        Assert.That(StoredKinds.ByTable.Select((kind, number) => (number, kind.RecordType)),
            Is.EqualTo(Keyed.TagsOf(typeof(IStoreObject)).Select(tag => (tag.Tag, tag.CaseType))));
    }

    [Test]
    public void Released_kinds_keep_their_snapshot_order()
    {
        var released = "Clusters Nodes Networks Secrets Configs Hooks Services ServiceHooks Revisions Tasks Containers PageTokens".Split(' ');
        Assert.That(StoredKinds.All.Select(kind => kind.Table.ToString()).Where(released.Contains), Is.EqualTo(released));
    }

    [TestCaseSource(nameof(RecordTypes))]
    public void Every_kind_round_trips_through_log_snapshot_and_backup(Type type)
    {
        var (store, value) = Sample(type);
        var kind = StoredKinds.Of(value);
        Apply(store, Change.Create(value));
        var expected = RecordSerializer.Serialize(value.WithMeta(value.Meta with { Version = store.Current.Index }));

        var snapshot = new ArrayBufferWriter<byte>();
        store.CaptureSnapshot()(snapshot);
        var follower = new StateStore();
        follower.ReadSnapshot(store.Current.Index, snapshot.WrittenMemory)();
        var backup = RecordSerializer.Serialize(SerializedBackup.Of(store.Current, DateTimeOffset.UnixEpoch));

        foreach (var state in new[] { store.Current, follower.Current, RecordSerializer.Deserialize<SerializedBackup>(backup).Restore() })
            Assert.That(RecordSerializer.Serialize(kind.Find(state, value.Key)!), Is.EqualTo(expected));
    }

    [TestCaseSource(nameof(RecordTypes))]
    public void Every_change_of_a_kind_has_a_diff_a_format_and_only_declared_events(Type type)
    {
        var (store, value) = Sample(type);
        var kind = StoredKinds.Of(value);
        foreach (var write in new Func<IStoreObject, Change>[] { Change.Create, Change.Update, Change.Delete })
        {
            var before = store.Current;
            var change = write(kind.Find(before, value.Key) ?? value);
            Apply(store, change);
            Assert.That(StateDifference.Between(before, store.Current).Single(), Is.EqualTo(new ChangedKey(kind.Table, value.Key)));
        }
        Assert.That(kind.Objects(store.Current), Is.Empty);
        Assert.That(store.Current.Names, Is.Empty);
        var events = store.Current.Events.ToSerialized().Events;
        Assert.That(events.IsEmpty, Is.EqualTo(kind.Events is null));
        Assert.That(events.Select(one => EventPattern.ProblemOf($"{one.Type}.{one.Action}")), Is.All.Null);
    }

    /// <summary>An object with every field set, and a store that holds its parents.</summary>
    private static (StateStore Store, IStoreObject Value) Sample(Type type)
    {
        var store = new StateStore();
        var value = (IStoreObject)new SampleValue().Make(type);
        if (value is Cluster cluster) // its only event
            value = cluster with { Spec = cluster.Spec with { Labels = StringMap.Empty.Add("swarmnet.volume-failover", "true") } };
        if (value is Volume volume) // a host path has no events
            value = volume with { HostPath = null };
        if (value is not ServiceTask task)
            return (store, value);
        Apply(store, Change.Create(SampleValue.Of<ServiceRevision>() with { ServiceId = task.ServiceId, Number = task.Revision }));
        return (store, task with { Status = task.Status with { State = TaskState.Failed } });
    }

    private static void Apply(StateStore store, Change change)
    {
        var entry = RecordSerializer.Serialize(Transaction.Of(change) with { Format = Transaction.CurrentFormat });
        Assert.That(store.Apply(store.Current.Index + 1, entry).Rejection, Is.Null);
    }
}
