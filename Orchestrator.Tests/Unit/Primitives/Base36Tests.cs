using System.Numerics;

namespace Orchestrator.Tests.Unit.Primitives;

public sealed class Base36Tests
{
    [TestCase(17, 27), TestCase(32, 50), TestCase(32, 25), TestCase(1, 11)]
    public void The_digits_equal_those_of_big_integer_division(int size, int length)
    {
        var (random, bytes) = (new Random(1), new byte[size]);
        for (var round = 0; round < 100; round++)
        {
            random.NextBytes(bytes);
            var number = new BigInteger(bytes, isUnsigned: true, isBigEndian: true);
            var digits = Enumerable.Range(1, length).Select(place =>
                "0123456789abcdefghijklmnopqrstuvwxyz"[(int)(number / BigInteger.Pow(36, length - place) % 36)]);
            Assert.That(IdSource.ToBase36(bytes, length), Is.EqualTo(string.Concat(digits)));
        }
    }
}
