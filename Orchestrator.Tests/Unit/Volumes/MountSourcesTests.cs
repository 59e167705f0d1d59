using Orchestrator.Core.Names;

namespace Orchestrator.Tests.Unit.Volumes;

public sealed class MountSourcesTests
{
    [TestCase("/srv/db", "/srv//db/", true)]
    [TestCase("/srv/db", "/../srv/./web/../db", true)]
    [TestCase("/srv/db", "/srv/db/data", true)]
    [TestCase("/data", "/data/db", true)]
    [TestCase("/var/run", "/var/run/", true)]
    [TestCase("/", "//", true)]
    [TestCase("data", "data", true)]
    [TestCase("/srv/db", "/srv/db2", false)]
    [TestCase("/srv/db/1", "/srv/db/2", false)]
    [TestCase("data", "/data", false)]
    [TestCase("/", "/srv/db", true)]
    [TestCase("/var/run/", "/var/run/postgresql", true)]
    public void Sources_overlap_if_equal_or_nested(string one, string other, bool overlap)
    {
        (one, other) = (MountSources.Normalize(one), MountSources.Normalize(other));
        Assert.That((MountSources.Overlap(one, other), MountSources.Overlap(other, one)), Is.EqualTo((overlap, overlap)));
    }
}
