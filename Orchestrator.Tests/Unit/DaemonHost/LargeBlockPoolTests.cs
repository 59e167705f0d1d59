using Orchestrator.Executable.DaemonHost;

namespace Orchestrator.Tests.Unit.DaemonHost;

public sealed class LargeBlockPoolTests
{
    [Test]
    public void Blocks_are_small_only_while_many_are_in_use()
    {
        using var pool = new LargeBlockPool();
        var blocks = Enumerable.Range(0, 1000).Select(_ => pool.Rent(2048)).ToList();
        Assert.That(blocks.Sum(block => block.Memory.Length), Is.LessThan(20 << 20));
        using (var requested = pool.Rent(pool.MaxBufferSize))
            Assert.That(requested.Memory.Length, Is.EqualTo(pool.MaxBufferSize));

        blocks.ForEach(block => block.Dispose());
        using var next = pool.Rent(2048);
        Assert.That(next.Memory.Length, Is.EqualTo(pool.MaxBufferSize));
    }
}
