import type { Frame } from "../api/endpoints";
import { applyPatch, type JsonObject } from "../live/merge_patch";

/**
 * Every frame whose index is a multiple of this is a keyframe. Its value stays cached once it has been computed, so
 * that seeking backward does not replay all patches from the start.
 */
const KEYFRAME_INTERVAL = 50;
const isKeyframe = (index: number): boolean => index % KEYFRAME_INTERVAL === 0;

/**
 * The recorded updates ("frames") of one topic, oldest first. A frame has either the topic's full value (`data`) or a
 * `patch` to the previous value.
 */
export class TopicTrack {
  readonly frames: Frame[] = [];
  /** The values of the keyframes and of the frame that was read last, by frame index. */
  private readonly cachedValues = new Map<number, JsonObject>();
  private lastReadIndex = -1;

  /** Computes the value at a time, by applying patches to the nearest earlier value that is known. */
  value(at: number): JsonObject | null {
    const targetIndex = lastFrameIndexAt(this.frames, at);
    let baseIndex = targetIndex;
    while (baseIndex >= 0 && !this.knownValue(baseIndex)) baseIndex--;
    if (baseIndex < 0) return null;
    let value = this.knownValue(baseIndex)!;
    for (let i = baseIndex + 1; i <= targetIndex; i++) {
      value = applyPatch(value, (this.frames[i]!.patch ?? {}) as JsonObject);
      if (isKeyframe(i)) this.cachedValues.set(i, value);
    }
    if (!isKeyframe(this.lastReadIndex)) this.cachedValues.delete(this.lastReadIndex);
    this.lastReadIndex = targetIndex;
    this.cachedValues.set(targetIndex, value);
    return value;
  }

  /** Returns a frame's value if it is cached, or if the frame has the full value. */
  private knownValue(index: number): JsonObject | undefined {
    return this.cachedValues.get(index) ?? (this.frames[index]!.data as JsonObject | undefined);
  }
}

/** The index of the last frame at or before `at`; -1 if there is none. */
function lastFrameIndexAt(frames: readonly Frame[], at: number): number {
  let [low, high] = [0, frames.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (frames[middle]!.at <= at) low = middle + 1;
    else high = middle;
  }
  return low - 1;
}
