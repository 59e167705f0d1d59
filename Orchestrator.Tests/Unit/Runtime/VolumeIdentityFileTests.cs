using Orchestrator.Core.Serialization;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Runtime.Processes;

namespace Orchestrator.Tests.Unit.Runtime;

public sealed class VolumeIdentityFileTests
{
    private static readonly VolumeIdentity Identity = new()
    {
        Id = "0123456789abcdef", Name = "data", StoredDataId = "fedcba9876543210", Generation = 1_900_000_000_000, IsPerNode = true,
        Slots = ["db.1", "db.2"], Signature = new('a', 32), IsStale = true,
        Successor = new() { Id = "00112233aabbccdd", Generation = 1_900_000_000_001, Signature = new('b', 32) },
        Owner = new() { Service = "db", Slot = 1, Path = "/my data", IsDatabase = true }, RestoreId = "restore",
    };

    [Test]
    public void An_identity_is_listed_with_its_volume_and_an_older_one_does_not_replace_it()
    {
        var root = Directory.CreateTempSubdirectory("identity");
        try
        {
            var volumes = new ProcessVolumes(root.FullName, TimeProvider.System);
            volumes.Create("data", Identity.Id);
            VolumeIdentityFile.Update(volumes.DataOf("data"), Identity);
            VolumeIdentityFile.Update(volumes.DataOf("data"), Identity with { Generation = 1, Signature = "older" });
            Assert.That(Canonical.Same(volumes.List().Single().Identity!, Identity));
            Assert.That(Directory.GetFileSystemEntries(volumes.DataOf("data")), Is.Empty);
        }
        finally
        {
            root.Delete(recursive: true);
        }
    }

    [Test]
    public void A_large_inventory_keeps_the_newest_identities_within_its_size()
    {
        var listed = VolumeIdentityFile.TrimToSizeLimit([.. Enumerable.Range(0, VolumeInventory.MaxVolumes).Select(number => new EngineVolume
        {
            Name = $"{number:d100}", Id = Identity.Id, IsLocal = true, Identity = Identity with { Name = $"{number:d100}", Generation = number },
        })]);
        Assert.That(RecordSerializer.Serialize(new VolumeInventory { Volumes = listed }), Has.Length.LessThan(200_000));
        Assert.That(listed[^1].Identity, Is.Not.Null);
    }
}
