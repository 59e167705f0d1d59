namespace Orchestrator.Tests.Unit.Serialization;

/// <summary>Untrusted input yields a value or an InvalidDataException, with bounded memory and stack use.</summary>
public sealed class HostileInputTests
{
    private const int Rounds = 20_000;
    private const int Seed = 20260701;

    private static readonly ImmutableArray<Action<byte[]>> Readers =
    [
        b => AnySerializer.Deserialize<IStoreObject>(b),
        b => AnySerializer.Deserialize<AgentMessage>(b),
        b => AnySerializer.Deserialize<ManagerMessage>(b),
        b => AnySerializer.Deserialize<ServiceSpec>(b),
        b => AnySerializer.Deserialize<LogLine>(b),
        b => AnySerializer.Deserialize<SlotTests.Tree>(b),
        b => AnySerializer.Deserialize<ImmutableSortedDictionary<string, string>>(b),
        b => AnySerializer.Deserialize<SlotTests.Gapped>((byte[])[0x95, 0x01, 0xc0, 0xc0, 0x04, .. b]),
    ];

    [Test]
    public void Random_bytes_are_refused()
    {
        var random = new Random(Seed);
        var refused = 0;
        for (var round = 0; round < Rounds; round++)
        {
            var bytes = new byte[random.Next(64)];
            random.NextBytes(bytes);
            refused += Feed(Readers[round % Readers.Length], bytes);
        }
        Assert.That(refused, Is.GreaterThan(Rounds / 2));
    }

    [Test]
    [Category("Slow")]
    public void Damaged_values_are_refused_or_read_as_others()
    {
        var random = new Random(Seed);
        var valid = Valid();
        var refused = 0;
        for (var round = 0; round < Rounds; round++)
        {
            var (bytes, reader) = valid[round % valid.Length];
            refused += Feed(Readers[reader], Damage(random, bytes));
        }
        Assert.That(refused, Is.InRange(Rounds / 10, Rounds - (Rounds / 100)));
    }

    [Test]
    [Category("Slow")]
    public void Every_truncated_value_is_rejected()
    {
        foreach (var (bytes, reader) in Valid())
        {
            Assert.That(Feed(Readers[reader], bytes), Is.Zero);
            for (var length = 0; length < bytes.Length; length++)
                Assert.That(Feed(Readers[reader], bytes[..length]), Is.EqualTo(1), $"{length} of {bytes.Length} bytes");
        }
    }

    [Test]
    public void Bytes_after_the_value_are_refused() =>
        Assert.That(() => Read<NodeSpec>("9000"), Refuses("1 unexpected trailing bytes"));

    [TestCase("ddffffffff", "out-of-range")]
    [TestCase("dcffff9090", "cannot fit")]
    [TestCase("dd00000003c2c2", "cannot fit")]
    public void An_array_longer_than_the_input_is_refused(string hex, string reason) =>
        Assert.That(() => Read<ImmutableArray<bool>>(hex), Refuses(reason));

    [TestCase("dfffffffff", "out-of-range")]
    [TestCase("82a0a0a1", "cannot fit")]
    public void A_map_longer_than_the_input_is_refused(string hex, string reason) =>
        Assert.That(() => Read<ImmutableSortedDictionary<string, string>>(hex), Refuses(reason));

    [Test]
    public void Strings_and_binary_data_longer_than_the_input_are_refused()
    {
        Assert.That(() => Read<string>("dbffffffff61"), Refuses("out-of-range"));
        Assert.That(() => Read<string>("db7fffffff61"), Refuses("cannot fit").And.Message.EndsWith("at byte 5"));
        Assert.That(() => Read<ReadOnlyMemory<byte>>("c67fffffff00"), Refuses("cannot fit"));
        Assert.That(() => Read<Node>("9fc0c0c0c0c0c000c0c0c0c0c0c0c0c9ffffffff01"), Refuses("out-of-range"));
    }

    [TestCase("a1ff")]
    [TestCase("a2c328")]
    [TestCase("a3eda080", Description = "half a surrogate pair")]
    public void Text_that_is_not_utf8_is_refused(string hex) =>
        Assert.That(() => Read<string>(hex), Refuses("not UTF-8"));

    [Test]
    public void A_key_that_occurs_twice_is_refused() =>
        Assert.That(
            () => Read<ImmutableSortedDictionary<string, string>>("82a161a162a161a162"),
            Refuses("occurs twice"));

    [Test]
    public void Nil_in_an_array_of_things_that_cannot_be_null_is_refused() =>
        Assert.That(
            () => Read<ImmutableArray<string>>("91c0"),
            Refuses("nil where a string is needed at byte 1"));

    [Test]
    public void Nesting_does_not_exhaust_the_stack()
    {
        var deep = string.Concat(Enumerable.Repeat("91", 1_000_000)) + "90";
        Assert.That(() => Read<SlotTests.Tree>(deep), Refuses("nested deeper than 100"));
    }

    [Test]
    public void Huge_declared_lengths_allocate_little()
    {
        // 200 KB of nested arrays, each of which declares a huge length.
        var input = new byte[200_000];
        for (var i = 0; i + 6 <= 600; i += 6)
        {
            input[i] = 0x91;
            input[i + 1] = 0xdd;
            input[i + 4] = 0xff;
        }
        var before = GC.GetAllocatedBytesForCurrentThread();
        Assert.That(
            () => AnySerializer.Deserialize<SlotTests.Tree>(input),
            Throws.TypeOf<InvalidDataException>());
        Assert.That(GC.GetAllocatedBytesForCurrentThread() - before, Is.LessThan(3_000_000));
    }

    private static ImmutableArray<(byte[] Bytes, int Reader)> Valid() =>
    [
        (AnySerializer.Serialize<IStoreObject>(SampleValue.Of<ServiceTask>()), 0),
        (AnySerializer.Serialize<IStoreObject>(SampleValue.Of<Service>()), 0),
        (AnySerializer.Serialize<IStoreObject>(SampleValue.Of<Node>()), 0),
        (AnySerializer.Serialize<AgentMessage>(SampleValue.Of<AgentStatusReport>()), 1),
        (AnySerializer.Serialize<ManagerMessage>(SampleValue.Of<SessionSettings>()), 2),
        (AnySerializer.Serialize(SampleValue.Of<LogLine>()), 4),
    ];

    private static byte[] Damage(Random random, byte[] valid)
    {
        var bytes = valid.ToArray();
        for (var hits = random.Next(1, 4); hits > 0; hits--)
            bytes[random.Next(bytes.Length)] = (byte)random.Next(256);
        return random.Next(4) == 0 ? bytes[..random.Next(bytes.Length)] : bytes;
    }

    /// <summary>Returns 1 if the bytes are rejected, 0 if they are read. Any other exception fails the test.</summary>
    private static int Feed(Action<byte[]> reader, byte[] bytes)
    {
        try
        {
            reader(bytes);
            return 0;
        }
        catch (InvalidDataException)
        {
            return 1;
        }
        catch (Exception e)
        {
            throw new AssertionException($"{Convert.ToHexStringLower(bytes)} made the reader throw {e}", e);
        }
    }

    private static T Read<T>(string hex) => AnySerializer.Deserialize<T>(Convert.FromHexString(hex));

    private static NUnit.Framework.Constraints.ContainsConstraint Refuses(string reason) =>
        Throws.TypeOf<InvalidDataException>().With.Message.Contains(reason);
}
