export { DataDirectoryBanner, renderDataDirectorySummary } from "./banner";
