namespace Orchestrator.Core.Serialization;

/// <summary>Reads untrusted array and map lengths. MessagePack returns counts of 2^31 or more as negative.</summary>
public static class GuardedReading
{
    /// <summary>Tracks the nesting depth, so that nested input cannot exhaust the stack.</summary>
    /// <returns>the number of values; never more than the remaining bytes</returns>
    public static int EnterArray(this ref MessagePackReader reader, MessagePackSerializerOptions options)
    {
        options.Security.DepthStep(ref reader);
        return NonNegative(reader.ReadArrayHeader());
    }

    /// <returns>the number of key-value pairs; never more than the remaining bytes can hold</returns>
    public static int EnterMap(this ref MessagePackReader reader, MessagePackSerializerOptions options)
    {
        options.Security.DepthStep(ref reader);
        return NonNegative(reader.ReadMapHeader());
    }

    /// <summary>Skips the remaining, unknown values.</summary>
    /// <param name="count">the length of the array</param>
    /// <param name="known">the number of leading values that the caller has read, if present</param>
    public static void LeaveArray(this ref MessagePackReader reader, int count, int known)
    {
        for (; known < count; known++)
            reader.SkipValue();
        reader.Depth--;
    }

    /// <summary>Skips one value of any kind, including nested values, without recursion.</summary>
    public static void SkipValue(this ref MessagePackReader reader)
    {
        for (var pending = 1L; pending > 0; pending--)
        {
            switch (reader.NextMessagePackType)
            {
                case MessagePackType.Array:
                    pending += NonNegative(reader.ReadArrayHeader());
                    break;
                case MessagePackType.Map:
                    pending += 2L * NonNegative(reader.ReadMapHeader());
                    break;
                default:
                    reader.Skip();
                    break;
            }
        }
    }

    private static int NonNegative(int count) => count >= 0 ? count : throw new EndOfStreamException();
}
